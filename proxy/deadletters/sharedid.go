package deadletters

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// An ID does not always name one dead letter. Different events can share it, and after a lost confirm the queue can hold
// a dead letter beside the one that its retry has made. What the operator knows of one does not hold for the other.

// namesakes holds the selected dead letters of each ID, or of each value at a place.
type namesakes map[string][]namesake

// namesake is what tells a dead letter from others with its ID or value.
type namesake struct {
	name    letter.Name
	twinKey letter.Name
	id      string
	reason  string
	size    int
	kind    id.Event

	digest string // see letter.Digest
	event  string // see letter.EventKey
	deadID string
}

// add notes a dead letter, unless its ID or value is "".
func (l namesakes) add(key string, dead republish.DeadLetter) {
	if key != "" {
		l[key] = append(l[key], namesakeOf(dead))
	}
}

func namesakeOf(dead republish.DeadLetter) namesake {
	twinKey, _ := letter.TwinKey(dead)
	return namesake{
		name:    letter.NameOf(dead),
		twinKey: twinKey,
		id:      dead.ID,
		reason:  dead.Reason,
		size:    len(dead.Body),
		kind:    letter.EventOf(dead),
		digest:  letter.Digest(dead),
		event:   letter.EventKey(dead),
		deadID:  letter.Annotation(dead, "dead-id"),
	}
}

// unknownAmongOthers returns the unknown outcomes that share their ID with another event or another attempt.
func (l namesakes) unknownAmongOthers() (unknown []namesake) {
	isOther := func(a, b namesake) bool { return !a.isSameEvent(b) || a.deadID != b.deadID }

	for _, n := range l.where(func(_ string, all []namesake) bool { return anyDiffer(all, isOther) }) {
		if n.reason == dedup.ReasonUnknownOutcome.String() {
			unknown = append(unknown, n)
		}
	}
	return unknown
}

// ofDifferentEvents yields the dead letters that share their value with another event, which may also be one of the same
// kind in unselected. Without an ID, each is an event.
func (l namesakes) ofDifferentEvents(unselected namesakes) iter.Seq2[string, namesake] {
	differ := func(a, b namesake) bool { return a.id == "" || a.id != b.id || !a.isSameEvent(b) }

	return l.where(func(value string, all []namesake) bool {
		isRival := func(n namesake) bool { return n.kind == all[0].kind && n.name != all[0].name && differ(all[0], n) }
		return anyDiffer(all, differ) || slices.ContainsFunc(unselected[value], isRival)
	})
}

func anyDiffer(all []namesake, differ func(a, b namesake) bool) bool {
	return slices.ContainsFunc(all[1:], func(n namesake) bool { return differ(all[0], n) })
}

// where yields all dead letters of each key that is wanted, in the order of the keys.
func (l namesakes) where(wanted func(key string, all []namesake) bool) iter.Seq2[string, namesake] {
	return func(yield func(string, namesake) bool) {
		for _, key := range slices.Sorted(maps.Keys(l)) {
			all := l[key]
			if !wanted(key, all) {
				continue
			}

			for _, n := range all {
				if !yield(key, n) {
					return
				}
			}
		}
	}
}

func (n namesake) isSameEvent(other namesake) bool {
	return n.digest == other.digest && n.event == other.event
}

// CheckOneEventPerID returns a UsageError if an ID of the selector has selected different events.
func (s *Selection) CheckOneEventPerID(syntax output.Syntax) error {
	const maxChoices = 10

	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		var events []namesake
		var choices []string
		for _, n := range s.byID[id] {
			if len(events) < maxChoices && !slices.ContainsFunc(events, n.isSameEvent) {
				events = append(events, n)
				choices = append(choices,
					fmt.Sprintf("%sname %s (%s, %d bytes, body %s)", syntax.Prefix, n.name, output.Escape(n.reason), n.size, n.digest))
			}
		}

		if len(events) > 1 {
			return output.Usagef("nothing was changed: the dead letters with the ID %s are different events, "+
				"by their body, routing key or type. Choose one with %s", output.DisplayID(id), strings.Join(choices, " or "))
		}
	}

	return nil
}
