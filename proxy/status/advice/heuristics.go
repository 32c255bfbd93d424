package advice

import (
	"regexp"
	"slices"
	"strings"
)

// minUniqueLength is how many characters, not counting words, a globally unique ID has: a UUID has 32, a Snowflake ID
// 19. A shorter value is an entity's number or a counter, which can restart or collide with another publisher's.
const minUniqueLength = 19

var (
	// idName matches the names of IDs of any kind: id, orderId, order_id, x-message-id, eventUUID.
	idName = regexp.MustCompile(`(?:^|[^A-Za-z])(?:id|uuid|guid|ulid|key|ref|reference|number|no|nr)$|` +
		`[a-z0-9](?:Id|ID|Uuid|UUID|Guid|GUID|Ulid|ULID|Key|Ref|Reference|Number|No|Nr)$|[A-Z](?:UUID|GUID|ULID)$`)
	// transportName matches IDs of a trace, a connection or a sender.
	transportName = regexp.MustCompile(`(?i)trace|span|parent|session|delivery|consumer`)
	// messageName matches message IDs. It excludes job and task, which can have one message for the start and one for
	// the end.
	messageName = regexp.MustCompile(`(?i)^(?:x-)?(?:[a-z]+\.)?(?:cap-|_watermill_)?` +
		`(?:(?:message|msg|event|command|cloudEvents|ce)[-_:.]?(?:id|uuid|guid|ulid)|(?:dedup|deduplication)[-_.]?(?:id|key))$`)
	// causeName matches IDs of an event or a command, which may cause several messages.
	causeName = regexp.MustCompile(`(?i)(?:event|command)[-_.]?(?:id|uuid|guid|ulid)$`)
	// conversationName matches references to the first message of a conversation, which in that message equal its own
	// ID. NServiceBus and CAP call this the correlation ID; elsewhere a correlation ID can belong to a web request.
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

// hasIDName reports whether a place is named like an ID. Unique values are not enough: timestamps and checksums have
// them too.
func hasIDName(place string) bool {
	if place == "message-id" || place == "correlation-id" {
		return true
	}

	name := baseName(place)
	if transportName.MatchString(name) {
		return false
	}
	// The original spelling matches orderId, and the lower-case spelling ORDER_ID.
	return idName.MatchString(name) || idName.MatchString(strings.ToLower(name))
}

// hasMessageIDName reports whether a place is meant for the ID of the message itself.
// frameworkPlaces are the places where the publisher's framework is known to put that ID.
func hasMessageIDName(place string, frameworkPlaces []string) bool {
	if place == "message-id" || slices.Contains(frameworkPlaces, place) {
		return true
	}

	nested := strings.HasPrefix(place, "json:") && strings.Count(place, "/") > 1
	return !nested && messageName.MatchString(baseName(place))
}

// hasAmbiguousName reports whether an apparent message ID may identify something else, like a chat message or a
// calendar event.
func hasAmbiguousName(place string) bool {
	isOrdinaryBodyField := strings.HasPrefix(place, "json:") && place != "json:/id"
	return isOrdinaryBodyField || causeName.MatchString(place)
}

// hasEntityName reports whether a place describes what the message is about, such as an order. That is any place that
// names neither a message nor a conversation.
func hasEntityName(place string, frameworkPlaces []string) bool {
	if place == "message-id" || slices.Contains(frameworkPlaces, place) {
		return false
	}

	name := baseName(place)
	return !messageName.MatchString(name) && !conversationName.MatchString(name)
}

// isOwnID reports whether the candidate's value is long enough to identify the message, and is no timestamp. Parts of
// the value that also occur in a field about an entity, such as a customer number, do not count towards the length.
// overlaps is the place of such a field, or "".
// frameworkPlaces are the places where the publisher's framework is known to put the message ID.
func isOwnID(candidate field, fields []field, frameworkPlaces []string) (own bool, overlaps string) {
	nonEntityPlaces := frameworkPlaces
	fromNServiceBus := valueAt(fields, "header:NServiceBus.CorrelationId") != ""
	if fromNServiceBus { // which puts a message ID into correlation-id
		nonEntityPlaces = append(nonEntityPlaces, "correlation-id")
	}

	uniqueLength := 0
	for _, number := range candidate.numbers {
		entityIndex := slices.IndexFunc(fields, func(other field) bool {
			return slices.Contains(other.numbers, number) && hasEntityName(other.place, nonEntityPlaces)
		})
		if entityIndex >= 0 {
			overlaps = fields[entityIndex].place
			continue
		}
		uniqueLength += len(number)
	}

	own = uniqueLength >= minUniqueLength && !timestamp.MatchString(candidate.value)
	return own, overlaps
}

// jobFormats says where job frameworks put a job's name and ID. They repeat the ID as the correlation ID.
var jobFormats = []struct {
	namePlace string
	idPlace   string
}{
	{namePlace: "header:task", idPlace: "header:id"}, // Celery
	{namePlace: "json:/task", idPlace: "json:/id"},   // Celery
	{namePlace: "json:/job", idPlace: "json:/id"},    // Laravel
}

// frameworkIDPlaces returns the places where CloudEvents, Celery or Laravel put the message ID, or nil if the message
// has none of these formats. In other messages "id" may identify a customer, and the correlation ID a conversation.
func frameworkIDPlaces(fields []field) []string {
	isCloudEvent := valueAt(fields, "json:/specversion") != ""
	if isCloudEvent {
		return []string{"json:/id"}
	}

	for _, format := range jobFormats {
		hasJobName := valueAt(fields, format.namePlace) != ""
		// These frameworks repeat the job's ID as the correlation ID.
		if hasJobName && valueAt(fields, format.idPlace) == valueAt(fields, "correlation-id") {
			return []string{format.idPlace, "correlation-id"}
		}
	}
	return nil
}

// valueAt returns the value of a place, or "" if the message has none.
func valueAt(fields []field, place string) string {
	for _, f := range fields {
		if f.place == place {
			return f.value
		}
	}
	return ""
}
