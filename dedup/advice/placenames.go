package advice

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// idName is how the last part of a place's name ends when it is meant for an ID: id, orderId, order_id, x-message-id, eventUUID.
	idName = regexp.MustCompile(`(?:^|[^A-Za-z])(?:id|uuid|guid|ulid|key|ref|reference|number|no|nr)$|[a-z0-9](?:Id|ID|Uuid|UUID|Guid|GUID|Ulid|ULID|Key|Ref|Reference|Number|No|Nr)$|[A-Z](?:UUID|GUID|ULID)$`)
	// foreignName is one whose ID is of something else: of a trace or span, or of who sent the message.
	foreignName = regexp.MustCompile(`(?i)trace|span|parent|session|delivery|consumer`)
	// messageName is the whole name of a place that names the message. Not job or task: those begin, and end, and have a message for
	// each.
	messageName = regexp.MustCompile(`(?i)^(?:x-)?(?:[a-z]+\.)?(?:cap-)?(?:(?:message|msg|event|command|cloudEvents)[-_:.]?(?:id|uuid|guid|ulid)|(?:dedup|deduplication)[-_.]?(?:id|key))$`)
	// causeName is one whose ID is of an event or a command, which may have caused several messages.
	causeName = regexp.MustCompile(`(?i)(?:event|command)[-_.]?(?:id|uuid|guid|ulid)$`)
	// firstMessage is a name of a place with the ID of the message that a conversation began with: of that one its own. NServiceBus and
	// CAP call it a correlation ID, which elsewhere can be that of a web request.
	firstMessage = regexp.MustCompile(`(?i)convers|related|root|caus|initiat|repl|^NServiceBus\.|^cap-`)
)

// namedID tells whether a place has a name that an ID of the message could have. Only such a place is ever advised: a time stamp or
// a checksum is another one in each message, too.
func namedID(place string) bool {
	if place == "message-id" || place == "correlation-id" {
		return true
	}
	name := lastName(place)
	return !foreignName.MatchString(name) && (idName.MatchString(name) || idName.MatchString(strings.ToLower(name)))
}

// namesKind tells whether a header is called as one that says what is to be done, which equal bodies can differ in.
func namesKind(header string) bool {
	name := strings.ToLower(header)
	return strings.Contains(name, "type") || slices.ContainsFunc([]string{"task", "event", "command", "action", "subject", "msg-name"}, func(end string) bool {
		return strings.HasSuffix(name, end)
	})
}

// lastName is what a place is called where it stands.
func lastName(place string) string {
	_, name, _ := strings.Cut(place, ":")
	if strings.HasPrefix(place, "json:") {
		name = name[strings.LastIndexByte(name, '/')+1:]
	}
	return name
}

// namedMessage tells whether a place is called as one that is made for the ID of the message. plain are those that are, by the format,
// whatever they are called.
func namedMessage(place string, plain []string) bool {
	deep := strings.HasPrefix(place, "json:") && strings.Count(place, "/") > 1
	return place == "message-id" || slices.Contains(plain, place) || strings.Contains(place, ":") && !deep && messageName.MatchString(lastName(place))
}

// maybeOther tells whether a place that is called like the ID of a message may hold that of something else: fields of a body can be
// about a message of a chat or an event of a calendar, and one event or command may cause several messages.
func maybeOther(place string) bool {
	return strings.HasPrefix(place, "json:") && place != "json:/id" || causeName.MatchString(place)
}

// namedThing tells whether a place is called like one with what the message is about.
func namedThing(place string, plain []string) bool {
	name := lastName(place)
	return place != "message-id" && !slices.Contains(plain, place) && !messageName.MatchString(name) && !firstMessage.MatchString(name)
}
