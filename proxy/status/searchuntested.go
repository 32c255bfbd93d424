package status

// Untested says why no success has tested a search. The zero value means that the search has no such fault.
type Untested uint8

// The causes.
const (
	UntestedNoSuccess   Untested = iota + 1 // no message has succeeded, or none that a search by ID had missed before
	UntestedFoundBefore                     // a search by ID finds messages before they are sent
)

// reword gives a notice of the search, which may be nil, the headline and the remedy of an untested one.
func (u Untested) reword(notice *Notice) *Notice {
	switch {
	case notice == nil:
	case u == UntestedNoSuccess:
		notice.What = "the search has not been tested yet"
		notice.Remedy = "The next message that succeeds tests it. If none will come soon, publish one."
	case u == UntestedFoundBefore:
		notice.What = "the search finds messages before they are sent"
		notice.Remedy = "Search for what only this message's work leaves, such as its mark or the new state of its item. " +
			"If these messages had only been processed before, the next new one ends this."
	}
	return notice
}

// withUntested returns the detector of a notice of the search, which then also describes an untested one.
func withUntested(detect func(*Snapshot) *Notice) func(*Snapshot) *Notice {
	return func(s *Snapshot) *Notice { return s.SearchUntested.reword(detect(s)) }
}
