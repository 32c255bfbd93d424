package advice

import (
	"fmt"
	"slices"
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

func parseVerdict[T fmt.Stringer](v *T, all []T, text []byte) error {
	i := slices.IndexFunc(all, func(one T) bool { return one.String() == string(text) })
	if i < 0 {
		return fmt.Errorf("unknown verdict %q", text)
	}
	*v = all[i]
	return nil
}

// PlaceFacts are the statistics of one place.
type PlaceFacts struct {
	Place     string       `json:"place"`     // as written in DEDUP_ID_FROM
	Carried   uint64       `json:"carried"`   // messages with a value there
	Repeats   uint64       `json:"repeats"`   // messages with the value and the content of an earlier one
	Conflicts uint64       `json:"conflicts"` // messages with the value of an earlier one but different content
	Verdict   PlaceVerdict `json:"verdict"`

	ownID     bool    // isOwnID was true for every message
	overlaps  string  // see placeStats
	recurring bool    // see placeStats
	late      uint64  // see placeStats
	matches   matches // repeats and conflicts
}

func (f *PlaceFacts) judge(messages uint64) PlaceVerdict {
	switch {
	case f.Carried < messages:
		return PlaceMissing
	case f.Conflicts > 0:
		return PlaceShared
	case f.Repeats > f.Carried/2:
		return PlaceConstant
	case !hasIDName(f.Place):
		return PlaceOther
	}
	return PlaceFits
}
