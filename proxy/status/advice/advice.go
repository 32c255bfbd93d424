package advice

import (
	"fmt"
	"slices"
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
	Places   []PlaceFacts `json:"places"` // best first, and then DEDUP_ID_FROM if it is not among them
}

// advise derives the advice from the facts about each place, which are sorted best first.
// contentRepeats counts the messages that had the content of an earlier message.
//
// It recommends a place only if the place is meant for a message ID, is present in every message, differs when the
// content differs, and repeats when the content repeats. Anything else is ambiguous: equal content under two IDs can be
// a resend or two jobs, and an order number identifies a message only while each order has one message.
func advise(messages uint64, contentRepeats matches, facts []PlaceFacts) Advice {
	advice := Advice{Verdict: Undecided, Messages: messages, Places: facts}
	if messages < minMessages {
		advice.Verdict = Learning
		advice.Text = fmt.Sprintf("%d messages were seen; advice needs %d", messages, minMessages)
		return advice
	}

	duplicates := suspectedDuplicates(messages, contentRepeats, facts)
	candidates := findCandidates(messages, facts)
	if len(candidates) == 0 {
		bestHasUniqueValues := len(facts) > 0 && facts[0].Verdict == PlaceFits
		if bestHasUniqueValues { // but they may identify something other than the message
			advice.Text = explainDoubtful(facts[0], duplicates.total())
		} else {
			advice.Verdict = None
			advice.Text = explainNone(messages, facts)
		}
		return advice
	}

	// If the apparent message ID is shared only by different kinds, adding the kind is enough.
	mending := slices.IndexFunc(facts, func(place PlaceFacts) bool { return place.base == candidates[0].Place })
	if mending >= 0 {
		advice.Text = explainDoubtful(facts[mending], duplicates.total())
		return advice
	}

	if objection := findObjection(messages, duplicates, candidates); objection != "" {
		advice.Text = objection
		return advice
	}

	best := candidates[0]
	advice.Verdict = Use
	advice.Place = best.Place
	advice.Proven = best.Repeats > 0
	advice.Text = explainUse(messages, best)
	return advice
}

// suspectedDuplicates returns the largest count of repeats, either of the content or of any apparent message ID.
func suspectedDuplicates(messages uint64, contentRepeats matches, facts []PlaceFacts) matches {
	duplicates := contentRepeats
	if contentRepeats.total() > messages/2 {
		duplicates = matches{} // equal content is normal in this queue and proves nothing
	}

	for _, place := range facts {
		if place.looksLikeMessageID(messages) && place.matches.exceeds(duplicates) {
			duplicates = place.matches
		}
	}
	return duplicates
}

// findCandidates returns the places that could be recommended, in the order of facts.
func findCandidates(messages uint64, facts []PlaceFacts) []PlaceFacts {
	var candidates []PlaceFacts
	for _, place := range facts {
		if place.looksLikeMessageID(messages) && !hasAmbiguousName(place.Place) {
			candidates = append(candidates, place)
		}
	}
	return candidates
}

// findObjection explains why the first of the candidates cannot be recommended, or returns "" if it can.
func findObjection(messages uint64, duplicates matches, candidates []PlaceFacts) string {
	best := candidates[0]
	if best.Verdict == PlaceShared {
		return fmt.Sprintf(conflictsText, best.Place, best.Conflicts)
	}

	// If any apparent message ID misses duplicates, the publisher may create a new ID when it resends.
	for _, candidate := range candidates {
		missesDuplicates := duplicates.exceeds(candidate.matches)
		if missesDuplicates {
			return fmt.Sprintf(missedRepeatsText, candidate.Place, duplicates.total(), candidate.matches.total())
		}
	}

	mayBeRecurringJobs := best.recurring || best.lateRepeats > 0 || !isRare(best.Repeats, messages)
	if mayBeRecurringJobs {
		return fmt.Sprintf(recurringText, best.Place, best.Repeats)
	}
	return ""
}

// isRare reports whether n is a plausible number of duplicates: at most a tenth of the messages.
func isRare(n, messages uint64) bool { return n*10 <= messages }
