package deadletters

import (
	"context"
	"slices"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/base/format"
	"rabbitonce/proxy/internal/tools/deadletters/letter"
	"rabbitonce/proxy/republish"
)

// Selection is a set of dead letters. Equal copies count once, unless they may be different messages: see
// letter.HasAmbiguousName.
type Selection struct {
	Names      Names
	Count      int      // can exceed len(Names)
	MissingIDs []string // set by Select: those of Selector.IDs that no selected dead letter has

	unknownOutcomes int
	sentCopies      int
}

// add puts a dead letter into the selection. It returns false for a copy, which does not count.
func (s *Selection) add(dead republish.DeadLetter) bool {
	name := letter.NameOf(dead)
	if s.Names[name] && !letter.HasAmbiguousName(dead) {
		return false
	}

	if s.Names == nil {
		s.Names = Names{}
	}
	s.Names[name] = true

	s.Count++
	if letter.HasReason(dead, dedup.ReasonUnknownOutcome) {
		s.unknownOutcomes++
	}
	if letter.IsSentCopy(dead) {
		s.sentCopies++
	}

	return true
}

// RetryWarning says that a retry can repeat work. It is "" if no dead letter has the reason unknown-outcome, or
// is a copy that observe mode has sent.
func (s *Selection) RetryWarning() string {
	var causes []string
	if s.unknownOutcomes > 0 {
		causes = append(causes, "the outcome of "+format.Plural(s.unknownOutcomes, "message")+" is unknown")
	}
	if s.sentCopies > 0 {
		causes = append(causes, "observe mode has already sent "+format.Plural(s.sentCopies, "message"))
	}
	if len(causes) == 0 {
		return ""
	}

	return strings.Join(causes, ", and ") + ": a retry can repeat the work, so check in the service first"
}

// Select returns the selected dead letters, whose names an action then takes.
func (q *Queue) Select(ctx context.Context, selector Selector, onProgress ProgressFunc) (Selection, Scan, error) {
	selected := Selection{
		Names:      Names{},
		MissingIDs: slices.Compact(slices.Sorted(slices.Values(selector.IDs))),
	}

	scan, err := q.browse(ctx, selector, noLimit, onProgress, func(dead republish.DeadLetter) error {
		selected.add(dead)
		selected.MissingIDs = slices.DeleteFunc(selected.MissingIDs, func(id string) bool { return id == dead.ID })
		return nil
	})

	return selected, scan, err
}
