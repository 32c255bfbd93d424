package forward

import (
	"net/http"
	"strings"
)

// actionHeader lets the service choose the outcome, whatever the status.
const actionHeader = "Delivery-Action"

// action is what the values of Delivery-Action say together. A proxy may have joined repeated headers with commas.
type action struct {
	outcome       Outcome // Unknown unless all words name the same one
	unknownWord   bool
	contradictory bool // a word names an outcome, and another word differs
}

// parseAction combines all values of Delivery-Action. If they contradict each other, the outcome is Unknown.
func parseAction(header http.Header) action {
	var a action
	for _, value := range header[actionHeader] {
		for word := range strings.SplitSeq(value, ",") {
			a.add(strings.TrimSpace(word))
		}
	}

	// In "done, fial", the misspelled word may contradict the valid one.
	hasValidWord := a.outcome != Unknown
	if a.unknownWord && hasValidWord {
		a.contradictory = true
	}
	if a.contradictory {
		a.outcome = Unknown
	}

	return a
}

// add merges one word of Delivery-Action into a.
func (a *action) add(word string) {
	if word == "" {
		return
	}

	named := outcomeNamed(word)
	switch {
	case named == Unknown: // the word names no outcome
		a.unknownWord = true
	case a.outcome == Unknown: // this is the first valid word
		a.outcome = named
	case a.outcome != named:
		a.contradictory = true
	}
}

// outcomeNamed returns the outcome that a word of Delivery-Action stands for, or Unknown for any other word.
func outcomeNamed(word string) Outcome {
	for _, allowed := range [...]Outcome{Done, Defer, Fail, Reject, Accepted} {
		if strings.EqualFold(word, allowed.String()) {
			return allowed
		}
	}
	return Unknown
}

// requestedOutcome returns the outcome that Delivery-Action names, or Unknown if it names none.
func requestedOutcome(h http.Header) Outcome { return parseAction(h).outcome }
