package search

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/dedup"
)

const (
	// maxWitnesses is how many successes the replicas of a queue remember, because users delete work.
	maxWitnesses = 5
	// storeTimeout limits one reading or saving of the witnesses.
	storeTimeout = 5 * time.Second
	// maxAhead is how far a witness's time may lie in the future. Beyond that, the store's clock was set back.
	maxAhead = time.Minute
)

// witness is a message that has succeeded, so that a sound search finds it.
type witness struct {
	terms Terms
	at    time.Time // of the success, by the store's clock; zero if it is unknown
	seen  bool      // the search has found it at least once
}

func (w witness) is(other witness) bool { return maps.Equal(w.terms, other.terms) }

// witnesses holds the latest successes of all replicas. It is safe for concurrent use.
type witnesses struct {
	search *Search
	memos  dedup.Memos
	names  []string

	unsaved atomic.Bool // the store may lack a witness
	exist   atomic.Bool // the list is not empty

	mu         sync.Mutex
	added      []witness     // since the last load, oldest first, and still by this replica's clock
	list       []witness     // newest first
	newestSeen *witness      // nil if none was seen; may have left the list
	nominee    *witness      // see firstwitness.go; nil if there is none; never stored
	storeAhead time.Duration // of this replica's clock
}

// add notes a success. It does not wait for the store.
func (ws *witnesses) add(terms Terms) {
	ws.mu.Lock()
	defer ws.mu.Unlock()

	if len(ws.added) == maxWitnesses {
		ws.added = slices.Delete(ws.added, 0, 1)
	}
	ws.added = append(ws.added, witness{terms: terms, at: time.Now()})
	ws.unsaved.Store(true)
}

// nominate notes a success that becomes a witness only through markSeen.
func (ws *witnesses) nominate(terms Terms) {
	ws.mu.Lock()
	defer ws.mu.Unlock()

	ws.nominee = &witness{terms: terms, at: time.Now().Add(ws.storeAhead).Truncate(time.Millisecond)}
}

// markSeen notes that the search has found a witness.
func (ws *witnesses) markSeen(w witness) {
	if w.seen {
		return
	}
	w.seen = true

	ws.mu.Lock()
	defer ws.mu.Unlock()

	ws.mergeLocked(w)
	ws.unsaved.Store(true)
}

// load brings the list up to date with this replica's successes and, unless it fails, with those in the store. It returns
// the memos' texts.
func (ws *witnesses) load(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()

	texts, now, err := ws.memos.ReadWithClock(ctx, ws.names...)

	ws.mu.Lock()
	defer ws.mu.Unlock()

	if err == nil {
		ws.storeAhead = time.Until(now)
		ws.mergeStoredLocked(texts, now)
	}

	for _, w := range ws.added {
		w.at = time.Now().Add(ws.storeAhead - time.Since(w.at)).Truncate(time.Millisecond)
		ws.mergeLocked(w)
	}
	ws.added = nil

	if err != nil {
		return nil, fmt.Errorf("read the latest successes: %w", err)
	}
	return texts, nil
}

// mergeStoredLocked adds the witnesses in the memos. A time in the future becomes unknown: it would outrank every new success.
func (ws *witnesses) mergeStoredLocked(texts []string, now time.Time) {
	all := ws.list
	if ws.newestSeen != nil {
		all = append(all, *ws.newestSeen)
	}
	for _, text := range texts {
		if w, ok := ws.search.decode(text); ok {
			all = append(all, w)
		}
	}

	ws.list = nil
	ws.newestSeen = nil
	for _, w := range all {
		if w.at.After(now.Add(maxAhead)) {
			w.at = time.Time{}
		}
		ws.mergeLocked(w)
	}
}

// mergeLocked adds a witness, and keeps the newest ones. The order of the calls does not matter, so replicas agree.
func (ws *witnesses) mergeLocked(w witness) {
	if i := slices.IndexFunc(ws.list, w.is); i >= 0 {
		known := ws.list[i]
		w.seen = w.seen || known.seen
		if known.at.After(w.at) {
			w.at = known.at
		}
		ws.list = slices.Delete(ws.list, i, i+1)
	}

	if w.seen && (ws.newestSeen == nil || w.at.After(ws.newestSeen.at)) {
		ws.newestSeen = &w
	}

	ws.list = append(ws.list, w)
	slices.SortFunc(ws.list, func(a, b witness) int {
		return cmp.Or(b.at.Compare(a.at), cmp.Compare(ws.search.join(a.terms), ws.search.join(b.terms)))
	})
	ws.list = ws.list[:min(len(ws.list), maxWitnesses)]
	ws.exist.Store(true)
}

// save loads the list, and writes what the store lacks. If two replicas write one memo at once, a later save repairs that.
func (ws *witnesses) save(ctx context.Context) error {
	ws.unsaved.Store(false)

	stored, err := ws.load(ctx)
	if err == nil {
		err = ws.writeMissing(ctx, stored)
	}
	if err != nil {
		ws.unsaved.Store(true)
	}
	return err
}

// writeMissing writes each witness that is not stored over a memo that is no longer needed.
func (ws *witnesses) writeMissing(ctx context.Context, stored []string) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()

	missing := ws.encodeList()
	var free []string
	for i, text := range stored {
		if at := slices.Index(missing, text); at >= 0 {
			missing = slices.Delete(missing, at, at+1)
		} else {
			free = append(free, ws.names[i])
		}
	}

	for i, text := range missing {
		if err := ws.memos.Put(ctx, free[i], text, memoRetention); err != nil {
			return fmt.Errorf("save the latest successes: %w", err)
		}
	}
	return nil
}

func (ws *witnesses) encodeList() (texts []string) {
	ws.mu.Lock()
	defer ws.mu.Unlock()

	for _, w := range ws.list {
		texts = append(texts, ws.search.encode(w))
	}
	return texts
}

// latest returns the newest witness as of the last load, or else the nominee, or nil.
func (ws *witnesses) latest() *witness {
	ws.mu.Lock()
	defer ws.mu.Unlock()

	if len(ws.list) == 0 {
		return ws.nominee
	}
	return new(ws.list[0])
}

// candidates returns wanted, and the witnesses that may stand in for it. An older one may only if the search has already
// shown a success as new as wanted, which must then have been deleted. Otherwise the search may lag.
func (ws *witnesses) candidates(wanted witness) []witness {
	ws.mu.Lock()
	defer ws.mu.Unlock()

	others := ws.list
	hasCaughtUp := ws.newestSeen != nil && !ws.newestSeen.at.Before(wanted.at)
	if hasCaughtUp {
		others = append([]witness{*ws.newestSeen}, others...)
	}

	candidates := []witness{wanted}
	for _, w := range others {
		mayStandIn := hasCaughtUp || !w.at.Before(wanted.at)
		if mayStandIn && !slices.ContainsFunc(candidates, w.is) {
			candidates = append(candidates, w)
		}
	}
	return candidates
}

// age returns the time since a witness succeeded.
func (ws *witnesses) age(w witness) time.Duration {
	ws.mu.Lock()
	defer ws.mu.Unlock()

	return time.Now().Add(ws.storeAhead).Sub(w.at)
}
