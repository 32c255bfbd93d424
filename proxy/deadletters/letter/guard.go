package letter

import (
	"fmt"
	"slices"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// Doubt is why the work of a dead letter may be done already. The first few are named after its reason.
type Doubt string

// The doubts.
const (
	NoDoubt              Doubt = ""
	DoubtUnknownOutcome  Doubt = "unknown-outcome"
	DoubtConflict        Doubt = "conflict"
	DoubtConflictSent    Doubt = failure.ConflictSent
	DoubtConflictUnknown Doubt = failure.ConflictUnknown
	DoubtOld             Doubt = "old"       // a resend may have succeeded, and its record expired or was lost
	DoubtSharedID        Doubt = "shared-id" // an unknown outcome beside another dead letter of its ID
	DoubtRecent          Doubt = "recent"    // an unknown outcome whose request may still be running
)

// The doubts of a selection by a list.
const (
	DoubtListed       Doubt = "in-list"
	DoubtNoValue      Doubt = "no-value"
	DoubtSimilarValue Doubt = "similar-value"
	DoubtSharedValue  Doubt = "shared-value"
)

// StoreLoss says until when the store may have lost records. The zero value means that it cannot tell.
type StoreLoss struct {
	At    time.Time
	Cause string // as in dedup.Marker, or one of the following
}

// The causes of a StoreLoss that no replica has noticed.
const (
	LossNewMarker = "new-marker"
	LossNoMarker  = "no-marker"
)

// Guard says which dead letters a bulk action leaves out, unless the selection asks for them. It always leaves out the
// copies of messages that observe mode has sent.
type Guard struct {
	Conflicts       bool
	UnknownOutcomes bool
	MaxAge          time.Duration // 0 allows any age
	StoreLoss       StoreLoss     // with MaxAge, an earlier dead letter is old too
	MinAge          time.Duration // of an unknown outcome
	Ordered         bool          // none may be retried ahead of one that is left out
}

// Doubt returns why a selected dead letter must be left out, or NoDoubt. A selection asks for a dead letter by its name,
// or else for each of its doubts:
//   - for an unknown outcome by its reason, its ID or a list
//   - for a recent unknown outcome by its ID, or with any Until
//   - for a conflict by its reason, because it has the ID of another message
//   - for an old one by its ID or a list, or with an Until that only old ones meet
func (g Guard) Doubt(s Selector, dead republish.DeadLetter) Doubt {
	if s.Names != nil {
		return NoDoubt
	}

	byID := len(s.IDs) > 0
	oneByOne := byID || s.List != nil
	byReason := slices.Contains(s.Reasons, dead.Reason)
	byAge := !s.Until.IsZero() && !s.Until.After(g.oldUntil())

	isConflict := IsSentCopy(dead) || g.Conflicts && HasReason(dead, dedup.ReasonConflict)
	isUnknown := g.UnknownOutcomes && HasReason(dead, dedup.ReasonUnknownOutcome)

	switch {
	case isConflict && !byReason, isUnknown && !byReason && !oneByOne:
		return Doubt(dead.Reason)
	case isUnknown && !byID && s.Until.IsZero() && g.isRecent(dead):
		return DoubtRecent
	case g.IsOld(dead) && !byAge && !oneByOne:
		return DoubtOld
	default:
		return NoDoubt
	}
}

func (g Guard) isRecent(dead republish.DeadLetter) bool {
	return g.MinAge > 0 && time.Since(dead.DeadAt) < g.MinAge
}

// IsOld reports whether a dead letter may be older than the records in the store.
func (g Guard) IsOld(dead republish.DeadLetter) bool {
	deadBy := dead.DeadAt
	if dead.ByBroker {
		deadBy = deadBy.Add(time.Second) // the broker rounds down to seconds
	}
	return g.MaxAge > 0 && (dead.DeadAt.IsZero() || deadBy.Before(g.oldUntil()))
}

// oldUntil returns the time before which the record of a success may be gone.
func (g Guard) oldUntil() time.Time {
	if g.followsStoreLoss() {
		return g.StoreLoss.At
	}
	return time.Now().Add(-g.MaxAge)
}

func (g Guard) followsStoreLoss() bool { return time.Since(g.StoreLoss.At) < g.MaxAge }

// AsksForUnknownOutcomes reports whether s lifts the guard from unknown outcomes that it does not name.
func (g Guard) AsksForUnknownOutcomes(s Selector) bool {
	asks := len(s.IDs) > 0 || s.List != nil || slices.Contains(s.Reasons, dedup.ReasonUnknownOutcome.String())
	return g.UnknownOutcomes && s.Names == nil && asks
}

// LeftOut describes the dead letters that a bulk action has left out for one doubt.
type LeftOut struct {
	Doubt  Doubt  `json:"why"`
	Count  int    `json:"letters"`
	Advice string `json:"advice"` // why, and how to decide; names no option

	// Option and Value, given to Selector.Set, ask for these dead letters. They are "" if only their names do.
	Option string `json:"option,omitempty"`
	Value  string `json:"value,omitempty"`
}

const decideByName = "Look in the service, and decide about each by its name"

// Explain describes the dead letters that were left out, given their number for each doubt, and the reasons of all that
// were selected.
func (g Guard) Explain(counts map[Doubt]int, reasons []string) []LeftOut {
	byReason := func(doubt Doubt, advice string) LeftOut {
		value := string(doubt)
		if g.Ordered { // only one retry of all keeps their order
			value = JoinList(reasons)
		}
		return LeftOut{Doubt: doubt, Advice: advice, Option: "reason", Value: value}
	}

	all := []LeftOut{
		byReason(DoubtUnknownOutcome, "The service may have done their work, or may still be doing it, so decide about each"),
		{Doubt: DoubtRecent, Advice: "Their outcome became unknown less than FORWARD_TIMEOUT (" + output.Duration(g.MinAge) + ") ago, " +
			"so their requests may still be running. Do not rely on an earlier look in the service"},
		{Doubt: DoubtSharedID, Advice: "Their outcome is unknown, and other dead letters have the same ID: " +
			"different events, or a retry that has been sent already. " + decideByName},
		byReason(DoubtConflict, "Another message had their ID. Compare the two. "+failure.ConflictAdvice+
			", or correct DEDUP_ID_FROM and retry it"),
		byReason(DoubtConflictSent, "Observe mode has already sent them. "+failure.ConflictSentAdvice),
		byReason(DoubtConflictUnknown, "Observe mode has already sent them. "+failure.ConflictUnknownAdvice),
		g.explainOld(),
		{Doubt: DoubtListed, Advice: "A list has had their value, so their work may be done. " + decideByName},
		{Doubt: DoubtNoValue, Advice: "They have no value that a query can ask for. " + decideByName},
		{Doubt: DoubtSimilarValue, Advice: "The list has their value in another spelling, such as another case, " +
			"so their work may be done. " + decideByName},
		{Doubt: DoubtSharedValue, Advice: "Different events have the same value, so the list cannot tell whose work is done. " + decideByName},
	}

	for i := range all {
		all[i].Count = counts[all[i].Doubt]
	}
	return slices.DeleteFunc(all, func(l LeftOut) bool { return l.Count == 0 })
}

func (g Guard) explainOld() LeftOut {
	why := "They are older than DEDUP_RETENTION (" + output.Duration(g.MaxAge) + ")"
	until := g.MaxAge.String()
	if g.followsStoreLoss() {
		why = g.StoreLoss.explain()
		until = output.FormatMoment(g.StoreLoss.At)
	}

	retry := "retry it by its name"
	if g.Ordered {
		retry = "retry it together with the others"
	}

	return LeftOut{
		Doubt: DoubtOld, Option: "until", Value: until,
		Advice: why + ", so a resend may have succeeded and been forgotten. " +
			"Look for each in the service. Discard it if its work is there, and " + retry + " if not",
	}
}

// explain says why the store may lack the records of some dead letters, as the beginning of a sentence.
func (l StoreLoss) explain() string {
	at := l.At.UTC().Format(time.RFC3339)

	switch l.Cause {
	case LossNoMarker:
		return "The store shows no trace of a replica with this DEDUP_PREFIX: none has used it yet, or it has lost its records"
	case LossNewMarker:
		return "They are older than the store's records, which begin at " + at + ", after a first start or a loss"
	case "evicted":
		return "Redis has evicted keys since they were dead-lettered, last at " + at
	default:
		return "They are older than the store's last loss of records (" + l.Cause + ", noticed at " + at + ")"
	}
}

// Notice says how many were left out, why, and how to decide. It names no option.
func (l LeftOut) Notice() string {
	return fmt.Sprintf("left out: %s (%s). %s", output.Plural(l.Count, "dead letter"), l.Doubt, l.Advice)
}

// IsUnknownOutcome reports whether the list of unknown outcomes has these dead letters, and so says how to decide.
func (l LeftOut) IsUnknownOutcome() bool {
	return l.Doubt == DoubtUnknownOutcome || l.Doubt == DoubtRecent || l.Doubt == DoubtSharedID
}

// NoticeFor is like Notice, but also says which options ask for these dead letters.
func (l LeftOut) NoticeFor(syntax output.Syntax) string {
	if l.Option == "" {
		return l.Notice()
	}

	options := syntax.Prefix + l.Option + " " + l.Value
	if l.Doubt == DoubtUnknownOutcome { // more can arrive while the operator looks, also from this very retry
		options += " " + syntax.Prefix + "until " + output.FormatMoment(time.Now())
	}
	return l.Notice() + ". Once you know that the work of all is missing, select them with " + options + " and your other filters"
}
