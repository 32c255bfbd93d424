package advice

import (
	"cmp"
	"fmt"
)

// Verdict is the conclusion for a queue.
type Verdict uint8

// The verdicts.
const (
	Learning  Verdict = iota // too few messages so far
	Use                      // one place is recommended
	Undecided                // the evidence is ambiguous: an operator has to decide
	None                     // no place holds a message ID
)

// Verdicts lists every Verdict.
func Verdicts() []Verdict { return []Verdict{Learning, Use, Undecided, None} }

func (v Verdict) String() string { return [...]string{"learning", "use", "undecided", "none"}[v] }

// MarshalText implements encoding.TextMarshaler.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (v *Verdict) UnmarshalText(text []byte) error { return parseVerdict(v, Verdicts(), text) }

// PlaceVerdict is the conclusion for one place.
type PlaceVerdict uint8

// The verdicts, worst first.
const (
	PlaceMissing  PlaceVerdict = iota // some messages have no value
	PlaceShared                       // messages with different content share a value
	PlaceConstant                     // most values are repeats
	PlaceOther                        // the name suggests something else, such as a time, checksum or trace
	PlaceFits                         // no objection
)

// PlaceVerdicts lists every PlaceVerdict.
func PlaceVerdicts() []PlaceVerdict {
	return []PlaceVerdict{PlaceMissing, PlaceShared, PlaceConstant, PlaceOther, PlaceFits}
}

func (v PlaceVerdict) String() string {
	return [...]string{"missing", "shared", "constant", "other", "fits"}[v]
}

// MarshalText implements encoding.TextMarshaler.
func (v PlaceVerdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (v *PlaceVerdict) UnmarshalText(text []byte) error {
	return parseVerdict(v, PlaceVerdicts(), text)
}

// parseVerdict sets *target to the verdict in all whose name is text.
func parseVerdict[T fmt.Stringer](target *T, all []T, text []byte) error {
	for _, verdict := range all {
		if verdict.String() == string(text) {
			*target = verdict
			return nil
		}
	}
	return fmt.Errorf("unknown verdict %q", text)
}

// PlaceFacts are the statistics of one place.
type PlaceFacts struct {
	Place     string       `json:"place"`     // as written in DEDUP_ID_FROM
	Carried   uint64       `json:"carried"`   // messages with a value there
	Repeats   uint64       `json:"repeats"`   // messages with the value and the content of an earlier one
	Conflicts uint64       `json:"conflicts"` // messages with the value of an earlier one but different content
	Verdict   PlaceVerdict `json:"verdict"`

	ownID       bool    // isOwnID was true for every message
	overlaps    string  // another place that held a part of the value
	base        string  // see placeStats
	recurring   bool    // a value occurred more than maxOccurrences times
	lateRepeats uint64  // repeats after lateMinutes or more
	matches     matches // repeats and conflicts
}

// classify returns the worst verdict that applies to the place. messages is the number of all messages.
func (f *PlaceFacts) classify(messages uint64) PlaceVerdict {
	switch {
	case f.Carried < messages:
		return PlaceMissing
	case f.Conflicts > 0:
		return PlaceShared
	case f.Repeats > f.Carried/2:
		return PlaceConstant
	case !hasIDName(cmp.Or(f.base, f.Place)):
		return PlaceOther
	}
	return PlaceFits
}

// looksLikeMessageID reports whether every message has an ID of its own in this place, apart from rare conflicts.
func (f *PlaceFacts) looksLikeMessageID(messages uint64) bool {
	if !f.ownID {
		return false
	}

	rarelyShared := f.Verdict == PlaceShared && isRare(f.Conflicts, messages)
	return f.Verdict == PlaceFits || rarelyShared
}
