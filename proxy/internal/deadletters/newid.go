package deadletters

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/deadletters/letter"
	"rabbitonce/proxy/republish"
)

// newID derives an ID from the name of l, so that a repeated edit is a duplicate. It is a UUID of version 8, which fits every column
// for IDs. Conflicts with one ID and body are one message whenever and why they were dead-lettered.
func newID(l republish.DeadLetter) string {
	if l.ID != "" {
		l.DeadAt = time.Time{}
		l.Reason = dedup.ReasonConflict.String()
	}
	sum := sha256.Sum256([]byte("dead letter " + letter.NameOf(l).String()))
	sum[6], sum[8] = sum[6]&0x0f|0x80, sum[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}

// placeID returns a copy of m in which DEDUP_ID_FROM finds value, and the place. Of a combined ID it replaces the last part that helps.
func placeID(cfg dedup.QueueConfig, m *broker.Delivery, value string) (_ *broker.Delivery, place string, _ error) {
	for source := range strings.SplitSeq(cfg.IDFrom.String(), ",") {
		places := strings.Split(source, "+")
		slices.Reverse(places)
		for _, place := range append(places, source) { // a + can also be part of a name
			placed := withID(*m, strings.TrimSpace(place), value)
			if strings.Contains(identify(cfg, republish.Envelope(placed)).Value, value) {
				return placed, strings.TrimSpace(place), nil
			}
		}
	}
	return nil, "", refusef("it needs a new ID, and has no place where DEDUP_ID_FROM=%s would read one. Write a new ID into the body, "+
		"or publish the message again", cfg.IDFrom)
}

// withID returns a copy of m, with value at the place if that is possible.
func withID(m broker.Delivery, place, value string) *broker.Delivery {
	switch kind, name, _ := strings.Cut(place, ":"); kind {
	case "message-id":
		m.MessageId = value
	case "correlation-id":
		m.CorrelationId = value
	case "header":
		headers := broker.Table{}
		maps.Copy(headers, m.Headers)
		headers[name], m.Headers = value, headers
	case "json":
		m.Body = setJSON(m.Body, name, []byte(`"`+value+`"`))
	}
	return &m
}

// valueAt returns the publisher's data that withID would overwrite, or "". A message-id is nothing but an ID, and does not count.
func valueAt(m *broker.Delivery, place string) string {
	var value string
	switch kind, name, _ := strings.Cut(place, ":"); kind {
	case "correlation-id":
		value = m.CorrelationId
	case "header":
		value = fmt.Sprint(m.Headers[name])
		if raw, ok := m.Headers[name].([]byte); ok {
			value = string(raw)
		}
	case "json":
		raw, _ := findJSON(m.Body, name)
		value = string(raw)
	}

	if text := strings.Trim(value, `"`); id.IsBlank(text) || id.IsPlaceholder(text) {
		return ""
	}
	return value
}

func explainOverwrite(place, old, value string) string {
	return fmt.Sprintf("the new ID overwrites %s: the service receives %q instead of %s. If the service needs that value, "+
		"correct DEDUP_ID_FROM so that it names one event, and retry the dead letter instead", place, value, republish.Shorten(old))
}

// setJSON returns body with value at the pointer, and changes no other byte. It adds missing members to an object.
// If there is no such place, it returns body.
func setJSON(body []byte, pointer string, value []byte) []byte {
	if old, start := findJSON(body, pointer); old != nil {
		return slices.Concat(body[:start], value, body[start+len(old):])
	}
	cut := strings.LastIndex(pointer, "/")
	if cut < 0 {
		return body
	}
	key, _ := json.Marshal(strings.NewReplacer("~1", "/", "~0", "~").Replace(pointer[cut+1:]))
	member := slices.Concat(key, []byte(":"), value)
	switch parent, start := findJSON(body, pointer[:cut]); {
	case parent == nil:
		return setJSON(body, pointer[:cut], slices.Concat([]byte("{"), member, []byte("}")))
	case parent[0] != '{':
		return body
	case bytes.TrimSpace(parent[1:])[0] != '}':
		member = append(member, ',')
		fallthrough
	default:
		return slices.Concat(body[:start+1], member, body[start+1:])
	}
}

// findJSON returns the value at the pointer and its offset in body, or nil. The pointer "" is the whole document.
func findJSON(body []byte, pointer string) (value []byte, start int) {
	part, err := id.ParsePart(pointer)
	if err != nil && pointer != "" {
		return nil, 0
	}
	value, ok := part.Of(body)
	for i := range body {
		if ok && &body[i] == &value[0] { // Of returns a slice of body
			return value, i
		}
	}
	return nil, 0
}
