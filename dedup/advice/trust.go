package advice

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"rabbitonce/dedup/id"
)

// IsTrusted reports whether an ID names the message itself, and not its subject, such as an order. Two messages with
// such an ID and the same body are one event, even if their routing keys differ.
//
// The ID must be as long as a UUID, and come from a place that is meant for message IDs. The body must not be empty, and
// may have that value only in such a place.
func IsTrusted(e *id.Envelope, messageID id.ID) bool {
	fields := fieldsOf(e)
	frameworkPlaces := frameworkIDPlaces(fields)

	trusted := false
	for _, f := range fields {
		isLong := len(strings.Join(f.numbers, "")) >= minUniqueLength
		if !isLong || !hasMessageIDName(f.place, frameworkPlaces) || !strings.Contains(messageID.Value, f.value) {
			continue
		}

		if strings.HasPrefix(f.place, "json:") { // the body itself calls it the ID of the message
			return true
		}
		trusted = trusted || !mayBeSubject(f, e.Body)
	}
	return trusted
}

// mayBeSubject reports whether the value of a property or header may name what the body is about. The value must have a
// number. It searches the bytes, because the body need not be JSON.
func mayBeSubject(f field, body []byte) bool {
	if len(body) <= len("{}") { // only the ID is left to name the subject
		return true
	}

	longest := slices.MaxFunc(f.numbers, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	return bytes.Contains(body, []byte(longest)) || bytes.Contains(body, []byte(strings.ToUpper(longest)))
}
