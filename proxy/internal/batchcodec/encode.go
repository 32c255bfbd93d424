package batchcodec

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"rabbitonce/forward"
)

// extraBytes is how much longer each byte of UTF-8 is in a JSON string (RFC 8259, 7).
var extraBytes = func() (extra [256]uint8) {
	for c := range ' ' {
		extra[c] = uint8(len(`\u0000`) - 1)
	}
	extra['"'], extra['\\'], extra['\n'], extra['\r'], extra['\t'] = 1, 1, 1, 1, 1
	return extra
}()

// BodySize returns the bytes that a body takes up in the list.
func BodySize(body []byte) int {
	if !utf8.Valid(body) {
		return base64.StdEncoding.EncodedLen(len(body))
	}
	size := len(body)
	for _, c := range body {
		size += int(extraBytes[c])
	}
	return size
}

func appendList(b []byte, messages []*forward.Request) []byte {
	b = append(b, '[')
	for i, m := range messages {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendEntry(b, m)
	}
	return append(b, ']')
}

func appendEntry(b []byte, m *forward.Request) []byte {
	b = append(b, `{"key":`...)
	if m.IdempotencyKey == "" { // an inbox would take all messages with an empty key for duplicates
		b = append(b, "null"...)
	} else {
		b = appendString(b, forward.SentKey(m.IdempotencyKey))
	}
	b = strconv.AppendInt(append(b, `,"attempt":`...), int64(m.Attempt), 10)
	b = strconv.AppendBool(append(b, `,"unknown":`...), m.OutcomeUnknown)
	return append(appendBody(appendProperties(b, m), m.Body), '}')
}

// appendProperties leaves out those that are empty.
func appendProperties(b []byte, m *forward.Request) []byte {
	for _, p := range [...]struct{ member, value string }{
		{`,"exchange":`, m.Exchange},
		{`,"routing_key":`, m.RoutingKey},
		{`,"message_id":`, m.MessageID},
		{`,"correlation_id":`, m.CorrelationID},
		{`,"type":`, m.Type},
		{`,"app_id":`, m.AppID},
		{`,"reply_to":`, m.ReplyTo},
		{`,"content_type":`, m.ContentType},
		{`,"content_encoding":`, m.ContentEncoding},
	} {
		if p.value != "" {
			b = appendString(append(b, p.member...), strings.ToValidUTF8(p.value, "\ufffd"))
		}
	}
	if !m.Timestamp.IsZero() {
		b = append(append(b, `,"timestamp":`...), forward.SentJSON(m.Timestamp)...)
	}
	if m.Priority > 0 {
		b = strconv.AppendInt(append(b, `,"priority":`...), int64(m.Priority), 10)
	}
	if m.Redelivered {
		b = append(b, `,"redelivered":true`...)
	}
	if len(m.Headers) > 0 {
		b = append(append(b, `,"headers":`...), forward.SentJSON(m.Headers)...)
	}
	return b
}

// appendBody never embeds a body as JSON. Parsers disagree on what is valid, and one that refuses a body would refuse the whole list.
func appendBody(b, body []byte) []byte {
	if len(body) > maxKeptBuffer { // growing step by step would need several copies
		b = slices.Grow(b, BodySize(body)+len(`,"body_base64":""}]`))
	}
	if utf8.Valid(body) {
		return appendString(append(b, `,"body":`...), body)
	}
	return append(base64.StdEncoding.AppendEncode(append(b, `,"body_base64":"`...), body), '"')
}

// appendString needs valid UTF-8.
func appendString[T string | []byte](b []byte, text T) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	plain := 0 // where the bytes begin that need no escape
	for i := range len(text) {
		c := text[i]
		if extraBytes[c] == 0 {
			continue
		}
		b, plain = append(b, text[plain:i]...), i+1
		if short := strings.IndexByte("\"\\\n\r\t", c); short >= 0 {
			b = append(b, '\\', `"\nrt`[short])
		} else {
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	return append(append(b, text[plain:]...), '"')
}
