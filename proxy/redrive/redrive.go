package redrive

import (
	"slices"

	"rabbitonce/proxy/republish"
)

// selection says which letters go back.
type selection struct {
	Queue   string
	reasons []string // empty: every reason
	ids     []string // empty: every ID, and letters without one
}

// selected is what a selection says of a letter.
type selected uint8

const (
	selectedGo    selected = iota // it goes back
	selectedOther                 // it belongs to another queue, or nothing tells that it belongs to this one
	selectedStays                 // it was not asked for
)

func (s selection) judge(l republish.DeadLetter) selected {
	switch {
	case l.Queue != s.Queue:
		return selectedOther
	case len(s.reasons) > 0 && !slices.Contains(s.reasons, l.Reason):
		return selectedStays
	case len(s.ids) > 0 && (l.ID == "" || !slices.Contains(s.ids, l.ID)):
		return selectedStays
	}
	return selectedGo
}
