package tracing

import (
	"strings"

	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// encode returns the body of an export request.
func encode(batch []*spans.ResourceSpans) ([]byte, error) {
	data := &spans.TracesData{ResourceSpans: batch} // same wire format as ExportTraceServiceRequest

	body, err := proto.Marshal(data)
	if err != nil {
		// Protobuf refuses a whole batch for one string that is not UTF-8, and message IDs, routing keys and error texts
		// can hold any bytes.
		replaceInvalidUTF8(data.ProtoReflect())
		return proto.Marshal(data)
	}
	return body, nil
}

// replaceInvalidUTF8 replaces invalid bytes with "?" in the string fields of a message and of its nested messages.
func replaceInvalidUTF8(message protoreflect.Message) {
	for field, value := range message.Range {
		kind := field.Kind()
		isSingular := field.Cardinality() != protoreflect.Repeated

		switch {
		case kind == protoreflect.MessageKind && field.IsList():
			list := value.List()
			for i := range list.Len() {
				replaceInvalidUTF8(list.Get(i).Message())
			}

		case kind == protoreflect.MessageKind && isSingular:
			replaceInvalidUTF8(value.Message())

		case kind == protoreflect.StringKind && isSingular:
			valid := strings.ToValidUTF8(value.String(), "?")
			message.Set(field, protoreflect.ValueOfString(valid))
		}
	}
}
