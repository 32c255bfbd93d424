package deadletters

import (
	"slices"
	"strings"

	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// The guided steps settle many unknown outcomes by one rule: they retry only values for which the database has answered
// "none". A result with rows never shows that a value is missing, because an export can cut rows off, or change them. So its
// dead letters are marked as done, and the next round asks for the rest.

// Verdict says what the result of a letter.Round allows.
type Verdict uint8

// The verdicts.
const (
	VerdictUnguided Verdict = iota // the selector has no Round
	VerdictNone                    // retry the dead letters that were asked for
	VerdictFound                   // mark the found ones as done, and ask for the rest
	VerdictOutdated                // the same, because the dead letters are no longer those that were asked for
	VerdictUnclear                 // change nothing: a row without a dead letter may be damaged, or belong to one that has gone
	VerdictDamaged                 // change nothing
)

// judge returns the verdict on a list. asked has the round's values as the queue has them now, and found those of them that
// the list has, exactly or nearly. foreign has the rows that belong to no dead letter.
func judge(round letter.Round, list *letter.Values, asked, found, foreign []string) Verdict {
	isOutdated := round.Checksum != letter.Checksum(asked...)

	switch {
	case isOutdated && len(foreign) > 0:
		return VerdictUnclear
	case isOutdated:
		return VerdictOutdated
	case len(found) == 0 && list.SaysNone(asked):
		return VerdictNone
	case len(found) == 0, len(foreign) > 0: // what has changed one row may have turned another into a wrong value
		return VerdictDamaged
	default:
		return VerdictFound
	}
}

// The refusals of the guided steps.
var (
	ErrFoundMore error = output.RefusedError{Text: "nothing was retried, because the query has found more"}
	ErrOutdated  error = output.RefusedError{Text: "nothing was changed, because the dead letters have changed since they were listed"}
)

// DamagedListError refuses a result with VerdictDamaged.
type DamagedListError struct {
	Rows []string // the first few that match no dead letter
}

func (e DamagedListError) Error() string {
	var quoted []string
	for _, row := range e.Rows {
		quoted = append(quoted, "“"+output.Escape(output.ListedID(row))+"”")
	}

	return "nothing was changed, because the result has lines that are no dead letter's value, such as " + strings.Join(quoted, ", ") +
		". Query only the listed values, and export their column as text, one value a line, without a spreadsheet. " +
		"If your database spells a value differently, correct its line. If the query has found no rows, give an empty file. Then try again"
}

// Unwrap makes it a RefusedError.
func (e DamagedListError) Unwrap() error { return output.RefusedError{Text: e.Error()} }

// refusal returns why the verdict forbids a retry, or else the removal of what was found. It is nil if it does not.
func (r *ListReport) refusal(ofRetry bool) error {
	switch {
	case r.Verdict == VerdictDamaged:
		return DamagedListError{Rows: r.damaged}
	case ofRetry && r.Verdict == VerdictFound:
		return ErrFoundMore
	case r.Verdict == VerdictUnclear, ofRetry && r.Verdict == VerdictOutdated:
		return ErrOutdated
	default:
		return nil
	}
}

// NextRound returns what follows a round, once an action has removed some of the selected dead letters. It omits the found
// values whose dead letters stay, because each query would find them again.
func (r *ListReport) NextRound(round letter.Round, selected Selection, removed Result) letter.Round {
	isGone := map[string]bool{}
	for _, member := range selected.Members {
		isGone[member.Value] = removed.changed[member.Name]
	}

	return round.Omitting(slices.DeleteFunc(slices.Clone(r.Found), func(value string) bool { return isGone[value] }))
}
