package advice

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// lastingLength is how many letters and digits an ID has that is never given twice, words apart. A UUID has 32, the numbers that hold
// a time, a machine and a counter 19. What is shorter is the number of a thing, or a counter: it may begin again, and another
// publisher may count, too.
const lastingLength = 19

// timeValue is how a time begins: two messages can have the same.
var timeValue = regexp.MustCompile(`^\d{4}-\d\d-\d\d[T ]`)

// spot is a place in one message.
type spot struct {
	place, value string
	numbers      []string // of the value
}

// numbersOf are the parts of a value that are no words: of customer:5B1C/beef/7 they are 5b1c, beef and 7. Groups of a UUID need not
// have a digit.
func numbersOf(value string) []string {
	parts := strings.FieldsFunc(strings.ToLower(value), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return slices.DeleteFunc(parts, func(part string) bool {
		return !strings.ContainsAny(part, "0123456789") && strings.Trim(part, "abcdef") != ""
	})
}

// isOwnID tells whether a message has an ID of its own in a place, as far as it tells alone: one that is long enough without all that
// the message says elsewhere, such as its customer. about is where it does. plain are as for namedMessage.
func isOwnID(s spot, message []spot, plain []string) (own bool, about string) {
	if slices.ContainsFunc(message, func(s spot) bool { return s.place == "header:NServiceBus.CorrelationId" }) {
		plain = append(plain, "correlation-id") // the same again
	}
	length := 0
	for _, number := range s.numbers {
		i := slices.IndexFunc(message, func(other spot) bool { return slices.Contains(other.numbers, number) && namedThing(other.place, plain) })
		if i < 0 {
			length += len(number)
		} else {
			about = message[i].place
		}
	}
	return length >= lastingLength && !timeValue.MatchString(s.value), about
}

// plainIDs are the places called just id, and correlation-id, where a format gives them to the message: CloudEvents, and the tasks of
// Celery and jobs of Laravel, whose ID is the correlation ID, too. Elsewhere they may be of a customer, or of a conversation.
func plainIDs(message []spot) []string {
	value := func(place string) string {
		if i := slices.IndexFunc(message, func(s spot) bool { return s.place == place }); i >= 0 {
			return message[i].value
		}
		return ""
	}
	if value("json:/specversion") != "" {
		return []string{"json:/id"}
	}
	for _, job := range [][2]string{{"header:task", "header:id"}, {"json:/task", "json:/id"}, {"json:/job", "json:/id"}} {
		if value(job[0]) != "" && value(job[1]) == value("correlation-id") {
			return []string{job[1], "correlation-id"}
		}
	}
	return nil
}
