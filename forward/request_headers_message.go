package forward

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"rabbitonce/forward/internal/ascii"
)

const (
	// maxMessageHeaderBytes limits what a publisher can add to a request. Some servers refuse more than 8 KiB of
	// headers in total, and then no attempt could succeed.
	maxMessageHeaderBytes = 6 << 10
	// maxSeparateHeaders limits the AMQP headers that become separate HTTP headers, because Apache and gunicorn refuse
	// more than 100 in total. The rest go into jsonHeader.
	maxSeparateHeaders = 48

	headerPrefix = "RabbitMQ-Header-"
	jsonHeader   = "RabbitMQ-Headers"
)

// messageHeader is an encoded message property or AMQP header: either an HTTP header or a member of the object in
// jsonHeader.
type messageHeader struct {
	name  string // of the HTTP header; "" for a member
	value string // of the HTTP header; `"name":value` for a member
}

func (h *messageHeader) isJSONMember() bool { return h.name == "" }

// size returns the bytes that h adds to the request, including separators.
func (h *messageHeader) size() int {
	if h.isJSONMember() {
		return len(h.value) + len(",")
	}
	return len(h.name) + len(": ") + len(h.value) + len("\r\n")
}

// writeMessageHeaders writes the properties and headers that the publisher set, and returns how many did not fit.
func writeMessageHeaders(w *headerWriter, r *Request) (dropped int) {
	var onStack [8]messageHeader // enough for the properties and two AMQP headers
	headers := onStack[:0]

	addProperty := func(name, value string) {
		if value != "" {
			headers = append(headers, messageHeader{name: name, value: encodeValue(value)})
		}
	}
	addProperty("RabbitMQ-Message-Id", r.MessageID)
	addProperty("RabbitMQ-Correlation-Id", r.CorrelationID)
	addProperty("RabbitMQ-Type", r.Type)
	addProperty("RabbitMQ-App-Id", r.AppID)
	addProperty("RabbitMQ-Reply-To", r.ReplyTo)
	addProperty("RabbitMQ-Content-Encoding", r.ContentEncoding)

	headers = appendAMQPHeaders(headers, r.Headers)
	headers, dropped = dropLargest(headers)

	var jsonMembers []string
	for i := range headers {
		header := &headers[i]
		if header.isJSONMember() {
			jsonMembers = append(jsonMembers, header.value)
		} else {
			w.add(header.name, header.value)
		}
	}
	if len(jsonMembers) > 0 {
		w.add(jsonHeader, "{"+strings.Join(jsonMembers, ",")+"}")
	}

	return dropped
}

// appendAMQPHeaders appends the encoded AMQP headers, sorted by name. Trace headers keep their names. Any other header
// becomes a separate HTTP header with headerPrefix if it can, and otherwise a member of the object in jsonHeader.
func appendAMQPHeaders(headers []messageHeader, table map[string]any) []messageHeader {
	if len(table) == 0 {
		return headers
	}

	// HTTP header names ignore case, so AMQP names that differ only in case cannot become separate headers.
	names := slices.Sorted(maps.Keys(table))
	spellingCounts := make(map[string]int, len(names))
	for _, name := range names {
		spellingCounts[strings.ToLower(name)]++
	}

	separateCount := 0
	for _, name := range names {
		value := table[name]
		text, isTrace := traceText(name, value)
		hasOneSpelling := spellingCounts[strings.ToLower(name)] == 1

		switch {
		case isTrace && ascii.IsLegalValue(text):
			headers = append(headers, messageHeader{name: name, value: text})
		case separateCount < maxSeparateHeaders && ascii.IsPlainName(name) && hasOneSpelling:
			separateCount++
			headers = append(headers, messageHeader{name: headerPrefix + name, value: encodeValue(valueText(value))})
		default:
			member := jsonText(name) + ":" + jsonText(jsonValue(value))
			headers = append(headers, messageHeader{value: encodeValue(member)})
		}
	}

	return headers
}

// dropLargest removes the largest headers until the rest fit into maxMessageHeaderBytes. It keeps the order.
func dropLargest(headers []messageHeader) (kept []messageHeader, dropped int) {
	total := len(jsonHeader) + len(": {}\r\n") // reserved even if no header is a JSON member
	for i := range headers {
		total += headers[i].size()
	}
	if total <= maxMessageHeaderBytes {
		return headers, 0
	}

	largestFirst := make([]int, len(headers)) // indexes into headers
	for i := range largestFirst {
		largestFirst[i] = i
	}
	slices.SortStableFunc(largestFirst, func(a, b int) int {
		return cmp.Compare(headers[b].size(), headers[a].size())
	})

	// Clear headers first and delete them afterwards, so that the indexes stay valid.
	var cleared messageHeader
	for total > maxMessageHeaderBytes {
		i := largestFirst[dropped]
		total -= headers[i].size()
		headers[i] = cleared
		dropped++
	}

	kept = slices.DeleteFunc(headers, func(h messageHeader) bool { return h == cleared })
	return kept, dropped
}

// traceText returns the value of a trace header that is text. Some clients send text as a byte array.
func traceText(name string, value any) (text string, isTrace bool) {
	if !isTraceHeader(name) {
		return "", false
	}

	if raw, isBytes := value.([]byte); isBytes {
		return string(raw), true
	}
	text, isTrace = value.(string)
	return text, isTrace
}

// isTraceHeader matches the headers of W3C Trace Context and Baggage, which keep their names.
func isTraceHeader(name string) bool {
	return name == "traceparent" || name == "tracestate" || name == "baggage"
}
