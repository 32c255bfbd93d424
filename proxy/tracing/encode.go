package tracing

import (
	"strings"

	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// encode returns the body of an export request. Protobuf refuses a whole batch for one string that is not UTF-8, and
// message IDs, routing keys and error texts can hold any bytes.
func encode(batch []*spans.ResourceSpans) ([]byte, error) {
	data := &spans.TracesData{ResourceSpans: batch} // same wire format as ExportTraceServiceRequest
	if body, err := proto.Marshal(data); err == nil {
		return body, nil
	}
	replaceInvalidUTF8(data.ProtoReflect())
	return proto.Marshal(data)
}

func replaceInvalidUTF8(m protoreflect.Message) {
	for field, value := range m.Range {
		switch kind := field.Kind(); {
		case kind == protoreflect.MessageKind && field.IsList():
			for i := range value.List().Len() {
				replaceInvalidUTF8(value.List().Get(i).Message())
			}
		case field.Cardinality() == protoreflect.Repeated:
		case kind == protoreflect.MessageKind:
			replaceInvalidUTF8(value.Message())
		case kind == protoreflect.StringKind:
			m.Set(field, protoreflect.ValueOfString(strings.ToValidUTF8(value.String(), "?")))
		}
	}
}
