package advice

import (
	"bytes"
	"encoding/json"
	"strings"

	"rabbitonce/dedup/id"
)

const (
	// maxPlaces bounds the places that are looked at in one message, and in all messages of a queue.
	maxPlaces = 64
	// maxDepth bounds how deep into a JSON body places are looked for.
	maxDepth = 4
	// maxLearned is the largest body that places are looked for in.
	maxLearned = 64 << 10
)

// pointerNames writes a name of a member as a JSON pointer has it (RFC 6901).
var pointerNames = strings.NewReplacer("~", "~0", "/", "~1")

// places calls found for each place of a message where DEDUP_ID_FROM could find an ID, named as there, with what it would find.
func places(e *id.Envelope, found func(place, value string)) {
	count := 0
	report := func(place, value string) {
		if count < maxPlaces && !id.IsBlank(value) {
			count++
			found(place, value)
		}
	}
	report("message-id", e.MessageID)
	report("correlation-id", e.CorrelationID)
	for _, name := range sortedNames(e.Headers) {
		if text, ok := id.HeaderText(e.Headers[name]); ok && !strings.Contains(name, ",") {
			report("header:"+name, text)
		}
	}
	if len(e.Body) > maxLearned || !json.Valid(e.Body) {
		return
	}
	decoder := json.NewDecoder(bytes.NewReader(e.Body))
	decoder.UseNumber()
	var body any
	if decoder.Decode(&body) == nil {
		fields(body, "json:", 0, report)
	}
}

// fields goes through the members of objects, in the order of their names. Lists are left out: what is in them belongs to a part
// of the message.
func fields(value any, at string, depth int, report func(place, value string)) {
	switch v := value.(type) {
	case map[string]any:
		if depth == maxDepth {
			return
		}
		for _, name := range sortedNames(v) {
			if !strings.Contains(name, ",") {
				fields(v[name], at+"/"+pointerNames.Replace(name), depth+1, report)
			}
		}
	case string:
		if depth > 0 {
			report(at, v)
		}
	case json.Number:
		if depth > 0 && !id.IsZeroNumber(v.String()) {
			report(at, v.String())
		}
	}
}
