package forward

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

const (
	// maxMessageHeaderBytes limits what a publisher can add to a request. Some servers refuse more than 8 KiB of headers in total,
	// and then no attempt could succeed.
	maxMessageHeaderBytes = 6 << 10
	// maxSeparateHeaders limits the AMQP headers that become separate HTTP headers, because Apache and gunicorn refuse more than 100
	// in total. The rest go into jsonHeader.
	maxSeparateHeaders = 48

	headerPrefix = "RabbitMQ-Header-"
	jsonHeader   = "RabbitMQ-Headers"
)

// messageHeader is an encoded message property or AMQP header: either an HTTP header or a member of the object in jsonHeader.
type messageHeader struct {
	name  string // of the HTTP header; "" for a member
	value string // of the HTTP header; `"name":value` for a member
}

// size returns the bytes that h adds to the request, including separators.
func (h *messageHeader) size() int {
	if h.name == "" {
		return len(h.value) + 1
	}
	return len(h.name) + len(h.value) + 4
}

// writeMessageHeaders writes the properties and headers that the publisher set, and returns how many did not fit.
func writeMessageHeaders(w *headerWriter, r *Request) (dropped int) {
	var onStack [8]messageHeader // room for the properties and two AMQP headers
	headers := onStack[:0]
	property := func(name, value string) {
		if value != "" {
			headers = append(headers, messageHeader{name: name, value: encodeValue(value)})
		}
	}
	property("RabbitMQ-Message-Id", r.MessageID)
	property("RabbitMQ-Correlation-Id", r.CorrelationID)
	property("RabbitMQ-Type", r.Type)
	property("RabbitMQ-App-Id", r.AppID)
	property("RabbitMQ-Reply-To", r.ReplyTo)
	property("RabbitMQ-Content-Encoding", r.ContentEncoding)
	headers = appendAMQPHeaders(headers, r.Headers)
	headers, dropped = dropLargest(headers)

	var members []string
	for i := range headers {
		if h := &headers[i]; h.name != "" {
			w.add(h.name, h.value)
		} else {
			members = append(members, h.value)
		}
	}
	if len(members) > 0 {
		w.add(jsonHeader, "{"+strings.Join(members, ",")+"}")
	}
	return dropped
}

// appendAMQPHeaders appends the encoded AMQP headers, sorted by name.
func appendAMQPHeaders(headers []messageHeader, table map[string]any) []messageHeader {
	if len(table) == 0 {
		return headers
	}
	names := slices.Sorted(maps.Keys(table))
	spellings := make(map[string]int, len(names))
	for _, name := range names {
		spellings[strings.ToLower(name)]++
	}
	separate := 0
	for _, name := range names {
		value := table[name]
		if text, ok := value.(string); ok && isTraceHeader(name) && isLegalValue(text) {
			headers = append(headers, messageHeader{name: name, value: text})
			continue
		}
		// HTTP header names ignore case. AMQP names that differ only in case would collide, so they go into the JSON object.
		if separate < maxSeparateHeaders && isPlainName(name) && spellings[strings.ToLower(name)] == 1 {
			separate++
			headers = append(headers, messageHeader{name: headerPrefix + name, value: encodeValue(valueText(value))})
			continue
		}
		member := jsonText(name) + ":" + jsonText(jsonValue(value))
		headers = append(headers, messageHeader{value: encodeValue(member)})
	}
	return headers
}

// dropLargest removes the largest headers until the rest fit into maxMessageHeaderBytes. It keeps the order.
func dropLargest(headers []messageHeader) (kept []messageHeader, dropped int) {
	total := len(jsonHeader) + len(": {}\r\n")
	for i := range headers {
		total += headers[i].size()
	}
	if total <= maxMessageHeaderBytes {
		return headers, 0
	}
	order := make([]int, len(headers))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Compare(headers[b].size(), headers[a].size())
	})
	for total > maxMessageHeaderBytes {
		largest := &headers[order[dropped]]
		total -= largest.size()
		*largest = messageHeader{}
		dropped++
	}
	return slices.DeleteFunc(headers, func(h messageHeader) bool { return h == messageHeader{} }), dropped
}

// isTraceHeader matches the headers of W3C Trace Context and Baggage, which keep their names.
func isTraceHeader(name string) bool {
	return name == "traceparent" || name == "tracestate" || name == "baggage"
}

// isPlainName reports whether a header name has only letters, digits and hyphens. nginx and others drop names with an underscore.
func isPlainName(name string) bool {
	for i := range len(name) {
		c := name[i] | 0x20
		if (c < 'a' || c > 'z') && (name[i] < '0' || name[i] > '9') && name[i] != '-' {
			return false
		}
	}
	return name != ""
}
