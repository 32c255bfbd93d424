package policy

import (
	"slices"
	"time"
)

// Retention says how long and how many messages a source queue keeps, and what becomes of the others. The zero value
// is a queue without a known TTL or length limit.
type Retention struct {
	TTL    *time.Duration // nil if there is none
	Length *int64         // likewise
	Bytes  *int64         // likewise

	RefusesWhenFull bool // otherwise the full queue drops its oldest message

	// Kept says whether a dead-letter exchange takes the dropped messages. It is Unknown if only an unread policy could
	// name one.
	Kept     Answer
	Exchange string   // only valid if Kept is Yes
	KeptIn   []string // the queues in which they stay, as far as these are known
}

// IsLimited reports whether the queue is known to have a TTL or a length limit.
func (r Retention) IsLimited() bool { return r.TTL != nil || r.HasLengthLimit() }

// HasLengthLimit reports whether the queue is known to limit the number or the size of its messages.
func (r Retention) HasLengthLimit() bool { return r.Length != nil || r.Bytes != nil }

// Drops reports whether the broker removes messages that the queue has accepted.
func (r Retention) Drops() bool { return r.TTL != nil || r.HasLengthLimit() && !r.RefusesWhenFull }

// retention derives the Retention from the rules and limits of the source queue.
func (v *Verdict) retention() Retention {
	limits := v.Source

	var r Retention
	if limits.MessageTTL != Never {
		r.TTL = &limits.MessageTTL
	}
	if limits.fullAtLength != NoLimit {
		r.Length = &limits.fullAtLength
	}
	if limits.fullAtBytes != NoLimit {
		r.Bytes = &limits.fullAtBytes
	}
	if !r.IsLimited() {
		return Retention{}
	}
	r.RefusesWhenFull = r.HasLengthLimit() && limits.MaxLength == NoLimit && limits.MaxBytes == NoLimit

	source := v.sources[0]
	target, hasTarget := source.deadLetterTarget()

	switch {
	case slices.ContainsFunc(v.reading.likelyKeys(source), v.KeepsExpired):
		r.Kept = Yes
		r.Exchange = target.Exchange
		r.KeptIn = v.reading.keepersOf(source)
	case v.reading == nil && !hasTarget:
		r.Kept = Unknown
	default:
		r.Kept = No
	}
	return r
}

// keepersOf names the queues that are known to keep the dead letters of a source queue. r may be nil.
func (r *Reading) keepersOf(source queueRules) (names []string) {
	target, _ := source.deadLetterTarget()
	if r == nil && target.Exchange == defaultExchange && target.HasKey {
		return []string{target.Key}
	}

	for _, reached := range r.traceAll(source).destinations {
		_, hasTTL := reached.queue.numberSetting(keyTTL)
		passesOn := hasTTL && reached.onward.arrives != No
		if !passesOn {
			names = appendUnique(names, reached.queue.Name)
		}
	}
	return names
}
