package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rabbitonce/dedup/id"
)

const (
	// enoughMessages is how many messages have to be seen before anything is advised.
	enoughMessages = 500
	// fewOf is the share of messages, one in so many, up to which those that come again may be copies.
	fewOf = 10
)

// Verdict is what can be said about the places where messages could have an ID.
type Verdict uint8

// The verdicts.
const (
	Learning  Verdict = iota // too few messages yet
	Use                      // one place is right
	Undecided                // places differ about what is a copy: a person has to look
	None                     // no place has an ID of the message
)

// Verdicts are all of them.
func Verdicts() []Verdict {
	return []Verdict{Learning, Use, Undecided, None}
}

func (v Verdict) String() string {
	return [...]string{"learning", "use", "undecided", "none"}[v]
}

// MarshalText implements encoding.TextMarshaler.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (v *Verdict) UnmarshalText(text []byte) error { return fromText(v, Verdicts(), text) }

// fromText finds a value by its text.
func fromText[T fmt.Stringer](v *T, all []T, text []byte) error {
	i := slices.IndexFunc(all, func(one T) bool { return one.String() == string(text) })
	if i < 0 {
		return fmt.Errorf("%q is not known", text)
	}
	*v = all[i]
	return nil
}

// PlaceVerdict is what is wrong with a place, if anything.
type PlaceVerdict uint8

// The verdicts, the worst first.
const (
	PlaceMissing  PlaceVerdict = iota // some messages have nothing there
	PlaceShared                       // messages with different contents have the same there
	PlaceConstant                     // hardly any value is another message's
	PlaceOther                        // its name says that it is something else: a time, a checksum, a trace
	PlaceFits                         // nothing
)

// PlaceVerdicts are all of them.
func PlaceVerdicts() []PlaceVerdict {
	return []PlaceVerdict{PlaceMissing, PlaceShared, PlaceConstant, PlaceOther, PlaceFits}
}

func (v PlaceVerdict) String() string {
	return [...]string{"missing", "shared", "constant", "other", "fits"}[v]
}

// MarshalText implements encoding.TextMarshaler.
func (v PlaceVerdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (v *PlaceVerdict) UnmarshalText(text []byte) error { return fromText(v, PlaceVerdicts(), text) }

// PlaceFacts are the counts of one place.
type PlaceFacts struct {
	Place     string       `json:"place"`     // as DEDUP_ID_FROM has it
	Carried   uint64       `json:"carried"`   // messages with a value there
	Repeats   uint64       `json:"repeats"`   // those that have the value and the content of an earlier one
	Conflicts uint64       `json:"conflicts"` // those that have the value of an earlier one, and another content
	Verdict   PlaceVerdict `json:"verdict"`

	names bool    // it has an ID of its own for each message
	about string  // where messages say the same as here: their order, their customer
	often uint64  // messages whose value had come maxComings times before
	again comings // with the value of an earlier message
}

// Advice is which DEDUP_ID_FROM is right for a queue, as far as its messages tell.
type Advice struct {
	Verdict Verdict `json:"verdict"`
	// Place is what to set: of Use alone.
	Place string `json:"place,omitempty"`
	// Proven says that messages came again with the ID that they have in Place.
	Proven   bool         `json:"proven"`
	Text     string       `json:"text"` // the same, for people
	Messages uint64       `json:"messages"`
	Places   []PlaceFacts `json:"places"` // the best first
}

// advise decides. repeated is how many messages had the content of an earlier one.
//
// It says "use" only of a place that is made to name the message, that every message has, that no two contents share, and that is
// the same in all messages whose contents are the same, unless most are. Otherwise the messages alone cannot tell: two messages
// with one content may be one sent again with a new ID, or two; and the number of an order is the ID of a message as long as
// there is one for each order.
func advise(messages uint64, repeated comings, facts []PlaceFacts, now id.Sources) Advice {
	a := Advice{Messages: messages, Places: facts}
	for i := range facts {
		facts[i].Verdict = facts[i].judge(messages)
	}
	slices.SortStableFunc(facts, func(a, b PlaceFacts) int {
		return cmp.Or(cmp.Compare(b.Verdict, a.Verdict), cmp.Compare(rank(a.Place, now), rank(b.Place, now)), cmp.Compare(len(a.Place), len(b.Place)))
	})
	if messages < enoughMessages {
		a.Text = fmt.Sprintf("%d messages were seen; advice needs %d", messages, enoughMessages)
		return a
	}
	if repeated.all() > messages/2 {
		repeated = comings{} // equal contents are usual here, and say nothing
	}
	var named []PlaceFacts // what may be the ID of the message, those that fit first
	for _, f := range facts {
		if !f.names || f.Verdict != PlaceFits && (f.Verdict != PlaceShared || !few(f.Conflicts, messages)) {
			continue
		}
		if f.again.beyond(repeated) {
			repeated = f.again
		}
		if !maybeOther(f.Place) {
			named = append(named, f)
		}
	}
	blind := slices.IndexFunc(named, func(f PlaceFacts) bool { return repeated.beyond(f.again) })
	switch {
	case len(named) == 0 && (len(facts) == 0 || facts[0].Verdict != PlaceFits):
		a.Verdict, a.Text = None, whyNone(messages, facts)
	case len(named) == 0:
		a.Verdict, a.Text = Undecided, whyUnnamed(facts[0], repeated.all())
	case named[0].Verdict == PlaceShared:
		a.Verdict, a.Text = Undecided, whyChanged(named[0])
	case blind >= 0:
		a.Verdict, a.Text = Undecided, whyBlind(named[blind], repeated.all())
	case named[0].often > 0 || !few(named[0].Repeats, messages):
		a.Verdict, a.Text = Undecided, whyOften(named[0])
	default:
		a.Verdict, a.Place, a.Proven = Use, named[0].Place, named[0].Repeats > 0
		a.Text = whyUse(messages, named[0])
	}
	return a
}

// few tells whether so many of the messages may be copies.
func few(n, messages uint64) bool { return n*fewOf <= messages }

func (f *PlaceFacts) judge(messages uint64) PlaceVerdict {
	switch {
	case f.Carried < messages:
		return PlaceMissing
	case f.Conflicts > 0:
		return PlaceShared
	case f.Repeats > f.Carried/2:
		return PlaceConstant
	case !namedID(f.Place):
		return PlaceOther
	}
	return PlaceFits
}

// lastRank is that of places in the body.
const lastRank = 4

// rank orders places that say the same: what is set now, and then what was made to name a message.
func rank(place string, now id.Sources) int {
	switch {
	case now.First() == place:
		return 0
	case place == "message-id":
		return 1
	case strings.HasPrefix(place, "header:"):
		return 2
	case place == "correlation-id":
		return 3
	}
	return lastRank
}
