package jobs

import (
	"slices"
	"sync"
)

// MaxNote is how many bytes of a report's body are kept for the dead letter.
const MaxNote = 1 << 10

const maxNotes = 1024

// notes keeps the bodies of the latest reports that made their message dead.
type notes struct {
	mu  sync.Mutex
	all []*note // oldest first
}

type note struct {
	deadID string
	text   []byte
}

func (n *notes) add(deadID string, text []byte) (withdraw func()) {
	if len(text) == 0 {
		return func() {}
	}
	added := &note{deadID, text}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.all = append(n.all, added); len(n.all) > maxNotes {
		n.all = slices.Delete(n.all, 0, 1)
	}
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.all = slices.DeleteFunc(n.all, func(other *note) bool { return other == added })
	}
}

// Note returns the body of the report that led to a dead record, if this process received it.
func (t *Tracker) Note(deadID string) []byte {
	t.notes.mu.Lock()
	defer t.notes.mu.Unlock()
	for _, n := range t.notes.all {
		if n.deadID == deadID {
			return n.text
		}
	}
	return nil
}
