package advice

import (
	"regexp"
	"slices"
	"strings"
)

// minUniqueLength is how many characters, not counting words, a globally unique ID has: a UUID has 32, a Snowflake ID 19.
// A shorter value is an entity's number or a counter, which can restart or collide with another publisher's.
const minUniqueLength = 19

var (
	// idName matches the names of IDs of any kind: id, orderId, order_id, x-message-id, eventUUID.
	idName = regexp.MustCompile(`(?:^|[^A-Za-z])(?:id|uuid|guid|ulid|key|ref|reference|number|no|nr)$|` +
		`[a-z0-9](?:Id|ID|Uuid|UUID|Guid|GUID|Ulid|ULID|Key|Ref|Reference|Number|No|Nr)$|[A-Z](?:UUID|GUID|ULID)$`)
	// transportName matches IDs of a trace, a connection or a sender.
	transportName = regexp.MustCompile(`(?i)trace|span|parent|session|delivery|consumer`)
	// messageName matches message IDs. It excludes job and task, which can have one message for the start and one for the end.
	messageName = regexp.MustCompile(`(?i)^(?:x-)?(?:[a-z]+\.)?(?:cap-)?` +
		`(?:(?:message|msg|event|command|cloudEvents)[-_:.]?(?:id|uuid|guid|ulid)|(?:dedup|deduplication)[-_.]?(?:id|key))$`)
	// causeName matches IDs of an event or a command, which may cause several messages.
	causeName = regexp.MustCompile(`(?i)(?:event|command)[-_.]?(?:id|uuid|guid|ulid)$`)
	// conversationName matches references to the first message of a conversation, which in that message equal its own ID.
	// NServiceBus and CAP call this the correlation ID; elsewhere a correlation ID can belong to a web request.
	conversationName = regexp.MustCompile(`(?i)convers|related|root|caus|initiat|repl|^NServiceBus\.|^cap-`)
	// timestamp matches values that are long enough for an ID but that two messages can share.
	timestamp = regexp.MustCompile(`^\d{4}-\d\d-\d\d[T ]`)
)

// baseName returns the header name or the last JSON key of a place.
func baseName(place string) string {
	kind, name, _ := strings.Cut(place, ":")
	if kind == "json" {
		return name[strings.LastIndexByte(name, '/')+1:]
	}
	return name
}

// hasIDName reports whether a place is named like an ID. Unique values are not enough: timestamps and checksums have them too.
func hasIDName(place string) bool {
	name := baseName(place)
	return place == "message-id" || place == "correlation-id" ||
		!transportName.MatchString(name) && (idName.MatchString(name) || idName.MatchString(strings.ToLower(name)))
}

// hasMessageIDName reports whether a place is meant for the ID of the message itself. known comes from frameworkIDs.
func hasMessageIDName(place string, known []string) bool {
	nested := strings.HasPrefix(place, "json:") && strings.Count(place, "/") > 1
	return place == "message-id" || slices.Contains(known, place) || !nested && messageName.MatchString(baseName(place))
}

// hasAmbiguousName reports whether an apparent message ID may identify something else, like a chat message or a calendar event.
func hasAmbiguousName(place string) bool {
	return strings.HasPrefix(place, "json:") && place != "json:/id" || causeName.MatchString(place)
}

// hasEntityName reports whether a place describes what the message is about, as opposed to a message.
func hasEntityName(place string, known []string) bool {
	name := baseName(place)
	return place != "message-id" && !slices.Contains(known, place) && !messageName.MatchString(name) && !conversationName.MatchString(name)
}

// isOwnID reports whether a value is long enough to be unique without the parts that also describe an entity, such as the
// customer, elsewhere in the message. overlaps is the place of such a part.
func isOwnID(f field, fields []field, known []string) (own bool, overlaps string) {
	if valueAt(fields, "header:NServiceBus.CorrelationId") != "" {
		known = append(known, "correlation-id") // a copy of that header
	}
	length := 0
	for _, number := range f.numbers {
		i := slices.IndexFunc(fields, func(other field) bool {
			return slices.Contains(other.numbers, number) && hasEntityName(other.place, known)
		})
		if i < 0 {
			length += len(number)
		} else {
			overlaps = fields[i].place
		}
	}
	return length >= minUniqueLength && !timestamp.MatchString(f.value), overlaps
}

// frameworkIDs returns the places where CloudEvents, Celery or Laravel put the message ID, if the message has such a format.
// In other messages "id" may identify a customer, and the correlation ID a conversation.
func frameworkIDs(fields []field) []string {
	if valueAt(fields, "json:/specversion") != "" {
		return []string{"json:/id"}
	}
	for _, job := range []struct{ name, id string }{{"header:task", "header:id"}, {"json:/task", "json:/id"}, {"json:/job", "json:/id"}} {
		if valueAt(fields, job.name) != "" && valueAt(fields, job.id) == valueAt(fields, "correlation-id") {
			return []string{job.id, "correlation-id"}
		}
	}
	return nil
}

func valueAt(fields []field, place string) string {
	if i := slices.IndexFunc(fields, func(f field) bool { return f.place == place }); i >= 0 {
		return fields[i].value
	}
	return ""
}
