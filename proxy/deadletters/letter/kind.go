package letter

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"sync"

	"rabbitonce/dedup"
	"rabbitonce/forward/errorpage"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/status/cause"
	"rabbitonce/proxy/status/failure"
)

// maxResponseBytes is the length at which a replica cuts the response in a dead letter.
const maxResponseBytes = 1 << 10

// rejectedWithoutResponse is the cause of a dead letter that was made from the record alone, which holds no response.
const rejectedWithoutResponse = "duplicate of a rejected message, or the response was not kept"

// unlistedSuccess begins the cause of a dead letter whose answer was a complete 2xx.
const unlistedSuccess = "FORWARD_STATUS_DONE lacks this status"

// Kind is what the dead letters of one group have in common.
type Kind struct {
	Reason string
	Status int    // the HTTP status of the last response, or 0
	Cause  string // with * in place of IDs, numbers and addresses; shortened for a list

	fullCause string // Cause before it was shortened
}

// KindOf returns the values by which a dead letter is grouped.
func KindOf(dead republish.DeadLetter) Kind {
	bodyText := sync.OnceValue(func() string { return decodedBodyStart(dead) }) // most causes do not need it
	masked := cause.Mask(fullCause(dead), cause.Message{
		ID:       dead.ID,
		HasValue: func(text string) bool { return hasValue(bodyText(), text) },
	})

	// Where a response was cut depends on the lengths of its numbers, so its end must not count.
	if len(Annotation(dead, "response")) >= maxResponseBytes {
		masked = string(firstBytes([]byte(masked), maxResponseBytes/2))
	}

	return Kind{
		Reason:    republish.Shorten(dead.Reason),
		Status:    Status(dead),
		Cause:     listedCause(dead, masked),
		fullCause: masked,
	}
}

// Key returns the 8 hexadecimal digits by which an operator selects the group.
func (k Kind) Key() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %d %q", k.Reason, k.Status, k.fullCause))
	return hex.EncodeToString(sum[:4])
}

// Cause returns the error that the service's response names, or else the error of the request, shortened for a list.
func Cause(dead republish.DeadLetter) string {
	return listedCause(dead, fullCause(dead))
}

// listedCause shortens the cause of a dead letter. A response has no advice, and neither has the error of a rejection,
// which may quote the user's jq program.
func listedCause(dead republish.DeadLetter, text string) string {
	mayHaveAdvice := Annotation(dead, "response") == "" && dead.Reason != dedup.ReasonRejected.String()
	if mayHaveAdvice {
		text = failure.WithoutAdvice(text)
	}
	return shortenCause(text)
}

// fullCause reduces the service's response, or else the error, to one line.
func fullCause(dead republish.DeadLetter) string {
	hasResponse := Annotation(dead, "response") != ""
	text := cmp.Or(Annotation(dead, "response"), Annotation(dead, "error"))

	hasNoAnswer := text == "" && Status(dead) == 0
	if hasNoAnswer && dead.Reason == dedup.ReasonRejected.String() {
		return rejectedWithoutResponse
	}

	bounded := firstBytes([]byte(text), maxResponseBytes) // an imported dead letter may have a longer header
	line := errorpage.Cause(string(bounded))

	switch {
	case dead.Reason != dedup.ReasonUnknownOutcome.String():
		return line
	case hasResponse && HasNotFoundMark(dead): // behind a proxy, those that the search cannot settle have the same response
		return failure.NotFoundBySearch + ": " + line
	case Status(dead)/100 == 2 && Annotation(dead, "error") == "": // its response is probably that of a success, such as an item's number
		return strings.TrimSuffix(unlistedSuccess+": "+line, ": ")
	default:
		return line
	}
}

// HasNotFoundMark reports whether a search found no work before this dead letter was written. It does not ask the store
// whether a request has followed, and so is only good for advice.
func HasNotFoundMark(dead republish.DeadLetter) bool {
	deadID := Annotation(dead, "dead-id")
	return deadID != "" && dead.Headers[republish.NotFoundHeader] == deadID
}

// shortenCause leaves out the middle of a long cause, because two causes often differ only at their end.
func shortenCause(text string) string {
	const keptAtEachEnd = 100

	runes := []rune(strings.ToValidUTF8(text, "?"))
	if len(runes) <= 2*keptAtEachEnd {
		return string(runes)
	}
	return string(runes[:keptAtEachEnd]) + "..." + string(runes[len(runes)-keptAtEachEnd:])
}

// decodedBodyStart returns the beginning of a dead letter's body, without escapes.
func decodedBodyStart(dead republish.DeadLetter) string {
	content := unpack(Original(dead)).Content
	all := decodings(string(firstBytes(content, windowSize)))

	return all[len(all)-1]
}

// hasValue reports whether text is a whole value in a body of JSON, XML or form fields, and not a field's name.
func hasValue(body, text string) bool {
	if strings.Contains(body, `"`+text+`":`) {
		return false
	}

	inJSON := strings.Contains(body, `"`+text+`"`)
	inXML := strings.Contains(body, ">"+text+"<")
	inForm := strings.Contains(body, "="+text+"&") || strings.HasSuffix(body, "="+text)
	return inJSON || inXML || inForm
}
