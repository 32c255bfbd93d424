package advice

import (
	"fmt"
	"slices"
	"strings"
)

// minMessages is how many messages are needed for any advice.
const minMessages = 500

// Advice says which DEDUP_ID_FROM suits a queue, as far as its messages show.
type Advice struct {
	Verdict  Verdict      `json:"verdict"`
	Place    string       `json:"place,omitempty"` // the recommended setting, if Verdict is Use
	Proven   bool         `json:"proven"`          // duplicates were seen that kept their ID in Place
	Text     string       `json:"text"`            // the explanation for operators
	Messages uint64       `json:"messages"`
	Places   []PlaceFacts `json:"places"` // best first
}

// advise decides from the facts, which are sorted best first. repeated counts the messages with the content of an earlier one.
//
// It recommends a place only if it is meant for a message ID, is present in every message, differs when the content differs,
// and repeats when the content repeats. Anything else is ambiguous: equal content under two IDs can be a resend or two jobs,
// and an order number identifies a message only while each order has one message.
func advise(messages uint64, repeated matches, facts []PlaceFacts) Advice {
	a := Advice{Verdict: Undecided, Messages: messages, Places: facts}
	if repeated.total() > messages/2 {
		repeated = matches{} // equal content is normal in this queue and proves nothing
	}
	var candidates []PlaceFacts
	for _, f := range facts {
		if !f.ownID || f.Verdict != PlaceFits && (f.Verdict != PlaceShared || !isRare(f.Conflicts, messages)) {
			continue
		}
		if f.matches.exceeds(repeated) {
			repeated = f.matches
		}
		if !hasAmbiguousName(f.Place) {
			candidates = append(candidates, f)
		}
	}
	missing := slices.IndexFunc(candidates, func(f PlaceFacts) bool { return repeated.exceeds(f.matches) })
	switch {
	case messages < minMessages:
		a.Verdict, a.Text = Learning, fmt.Sprintf("%d messages were seen; advice needs %d", messages, minMessages)
	case len(candidates) == 0 && (len(facts) == 0 || facts[0].Verdict != PlaceFits):
		a.Verdict, a.Text = None, explainNone(messages, facts)
	case len(candidates) == 0:
		a.Text = explainDoubtful(facts[0], repeated.total())
	case candidates[0].Verdict == PlaceShared:
		a.Text = fmt.Sprintf(conflictsText, candidates[0].Place, candidates[0].Conflicts)
	case missing >= 0:
		a.Text = fmt.Sprintf(missedRepeatsText, candidates[missing].Place, repeated.total(), candidates[missing].matches.total())
	case candidates[0].recurring || candidates[0].late > 0 || !isRare(candidates[0].Repeats, messages):
		a.Text = fmt.Sprintf(recurringText, candidates[0].Place, candidates[0].Repeats)
	default:
		a.Verdict, a.Place, a.Proven = Use, candidates[0].Place, candidates[0].Repeats > 0
		a.Text = explainUse(messages, candidates[0])
	}
	return a
}

// isRare reports whether n is a plausible number of duplicates: at most a tenth of the messages.
func isRare(n, messages uint64) bool { return n*10 <= messages }

const (
	conflictsText = "%s is meant for a message ID, but %d messages reuse an earlier value with different content. " +
		"If any of them must be processed, no setting is safe: have the publisher send a unique message_id. Only if all are duplicates " +
		"with a changed detail, such as a timestamp, use %[1]s with DEDUP_ON_CONFLICT=duplicate. Inspect some of them"
	missedRepeatsText = "%s has an ID for each message, but %d messages repeat earlier content or another ID, and only %d repeat this ID. " +
		"If they are duplicates, the publisher creates a new ID when it resends, and they would not be detected. " +
		"If each must be processed, use %[1]s. Inspect some of them"
	recurringText = "%s has an ID for each message, but %d messages repeat an earlier ID and content, some of them many times or much later. " +
		"If they are duplicates, use %[1]s. If they are recurring jobs, all but the first would be skipped. Inspect some of them"
)

// explainLate warns of IDs that come back at long intervals. It applies to every verdict, because a queue of scheduled jobs
// may never have enough messages for advice.
func explainLate(facts []PlaceFacts, configured string) string {
	for _, f := range facts {
		if f.late > 0 && (f.ownID || f.Place == configured) {
			return fmt.Sprintf(". In %s, an ID came back after %d minutes or more, %d time(s). If a schedule sends the same ID for each run, "+
				"later runs would be skipped: give each run its own ID, or set DEDUP_RETENTION below the interval", f.Place, lateMinutes, f.late)
		}
	}
	return ""
}

func explainUse(messages uint64, f PlaceFacts) string {
	text := fmt.Sprintf("use DEDUP_ID_FROM=%s: all %d messages have an ID there, and no two different messages share one", f.Place, messages)
	if f.Repeats > 0 {
		return text + fmt.Sprintf(". %d repeated an earlier ID and content, and would be skipped: make sure that they are duplicates", f.Repeats)
	}
	return text + ". No ID was repeated, so it is not proven that a duplicate keeps its ID: send one message twice by hand"
}

// explainDoubtful describes a place whose values are unique so far but may not identify the message.
func explainDoubtful(f PlaceFacts, repeated uint64) string {
	const entity = "may identify an entity, such as an order: it is safe only if this queue never gets two messages for one entity"
	text := f.Place + " differs whenever the content differs, but "
	switch {
	case f.Place == "correlation-id":
		text += "the messages of a conversation share it: it is safe only if each message gets a new one and this queue gets no replies"
	case f.overlaps != "":
		text += "overlaps with " + f.overlaps + " and " + entity
	case !f.ownID && hasMessageIDName(f.Place, nil):
		text += "is short enough to collide if a counter restarts, two publishers count, or it is a customer number: " +
			"it is safe only if none of that can happen"
	default:
		text += entity
	}
	if repeated > 0 {
		text += fmt.Sprintf(", and if the %d messages that repeat earlier content are duplicates", repeated)
	}
	return text + ". It is better to have the publisher send a unique message_id"
}

// explainNone lists what is wrong with up to four places that are named like an ID.
func explainNone(messages uint64, facts []PlaceFacts) string {
	var reasons []string
	for _, f := range facts {
		switch {
		case !hasIDName(f.Place) || len(reasons) == 4:
		case f.Verdict == PlaceMissing:
			reasons = append(reasons, fmt.Sprintf("%s is missing in %d", f.Place, messages-f.Carried))
		case f.Verdict == PlaceShared:
			reasons = append(reasons, fmt.Sprintf("%s is reused with different content in %d", f.Place, f.Conflicts))
		case f.Verdict == PlaceConstant:
			reasons = append(reasons, fmt.Sprintf("%s is repeated in %d", f.Place, f.Repeats))
		}
	}
	text := fmt.Sprintf("no place has a unique ID for each of %d messages", messages)
	if len(reasons) > 0 {
		text += ": " + strings.Join(reasons, "; ")
	}
	return text + ". Have the publisher send a message_id"
}
