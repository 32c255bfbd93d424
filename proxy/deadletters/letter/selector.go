package letter

import (
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker/republish"
)

// Selector selects the dead letters that meet all its conditions. The zero value selects all. Set fills it from text.
type Selector struct {
	Reasons  []string
	Statuses []int
	IDs      []string // exact
	IDPart   string
	Since    time.Time // dead-lettered at or after
	Until    time.Time // dead-lettered before
	Text     string    // in the ID, body, a header, a property, the response or the error, in any case
	Groups   []string  // by Kind.Key
	Names    Names     // nil selects all, and an empty set none
	Events   id.EventFilter

	BodyDigest string // see Digest

	// List, if not nil, selects the dead letters whose value at By is in it. With Except, it selects those of which it shows
	// that their value is missing. Match ignores all three, because a value can depend on the queue's settings.
	List   *Values
	By     Place // without List, only the value that a listing shows
	Except bool

	// Round, if not nil, makes List the result of that query. Without List, a listing begins the round after it.
	Round *Round

	// Guard, if not nil, leaves out selected dead letters whose work may be done. It is no condition, and Match ignores it.
	Guard *Guard
}

// IsZero reports whether s has no condition.
func (s Selector) IsZero() bool {
	return len(s.Reasons) == 0 &&
		len(s.Statuses) == 0 &&
		len(s.IDs) == 0 &&
		s.IDPart == "" &&
		s.Since.IsZero() &&
		s.Until.IsZero() &&
		s.Text == "" &&
		len(s.Groups) == 0 &&
		s.Names == nil &&
		s.List == nil &&
		s.BodyDigest == "" &&
		s.Events.IsZero()
}

// Match reports whether a dead letter meets all conditions of s, or whether its body could not be searched.
func (s Selector) Match(dead republish.DeadLetter) Match {
	if !s.matchesApartFromText(dead) {
		return NotSelected
	}

	if s.Text == "" {
		return Selected
	}
	return search(dead, s.Text)
}

func (s Selector) matchesApartFromText(dead republish.DeadLetter) bool {
	if !isAllowed(s.Reasons, dead.Reason) || !isAllowed(s.Statuses, Status(dead)) {
		return false
	}
	if !s.matchesID(dead.ID) || !s.matchesTime(dead.DeadAt) {
		return false
	}
	if !s.Events.IsZero() && !s.Events.Matches(EventOf(dead)) {
		return false
	}

	// The remaining conditions hash or parse the message, so they come last.
	if s.Names != nil && !s.Names[NameOf(dead)] {
		return false
	}
	if s.BodyDigest != "" && s.BodyDigest != Digest(dead) {
		return false
	}
	return len(s.Groups) == 0 || slices.Contains(s.Groups, KindOf(dead).Key())
}

// matchesID applies IDs and IDPart. A list of IDs never selects a message that has no ID.
func (s Selector) matchesID(messageID string) bool {
	if len(s.IDs) > 0 && messageID == "" {
		return false
	}

	return isAllowed(s.IDs, messageID) && strings.Contains(messageID, s.IDPart)
}

// matchesTime applies Since and Until. An unknown time, which is zero, meets neither condition.
func (s Selector) matchesTime(deadAt time.Time) bool {
	if !s.Since.IsZero() && deadAt.Before(s.Since) {
		return false
	}
	if s.Until.IsZero() {
		return true
	}

	return !deadAt.IsZero() && deadAt.Before(s.Until)
}

// isAllowed reports whether value is in the list. An empty list allows every value.
func isAllowed[T comparable](allowed []T, value T) bool {
	return len(allowed) == 0 || slices.Contains(allowed, value)
}
