package dedup

import (
	"context"
	"maps"
	"slices"
	"time"

	"rabbitonce/dedup/id"
)

const (
	// reconnectTime is how long a replica that has survived a restart of Redis may need to notice it, and to write its
	// records again.
	reconnectTime = 10 * time.Second

	// silentAfter is how long after its last check-in a replica counts as gone.
	silentAfter = 30 * time.Second

	// canaryMark begins each replica's name. The previous release asks only for the canaries of such names.
	canaryMark = "+"

	// maxAppliedRecalls is how many serials a replica keeps. A snapshot that is older than all of them makes it drop its records.
	maxAppliedRecalls = 1000
)

// listing is what a replica knows of its check-ins under one key.
type listing struct {
	position    int64 // of its line; -1 before the first check-in
	isBehind    bool  // the store has lost that line, and has the position 0 in its place
	disconnects int64 // the dialer's count
	hasCanary   bool

	serial  int64   // of the recall that the store had
	applied []int64 // the serials of the latest recalls

	peers   map[string]peer
	awaited map[string]peer // those that have not been back since a loss
}

// isSilent reports whether a replica has stopped checking in.
func (p peer) isSilent() bool { return restoreLease-p.left > silentAfter }

func (r *restorer) isListedLocked() bool { return time.Now().Before(r.listedUntil) }

// checkInKeys returns the key of a prefix's list on each primary. sibling is any key with that prefix.
func (r *restorer) checkInKeys(ctx context.Context, sibling string) ([]string, error) {
	keys, err := r.backend.keyPerPrimary(ctx, func(n int) string { return id.CheckInKey(sibling, n) })
	return keys, withRemedy(err)
}

// checkInLocked renews the replica's listing on every primary, and notes which records may be lost.
func (r *restorer) checkInLocked(ctx context.Context) error {
	began := time.Now()

	var all []string
	for _, prefix := range r.prefixes {
		keys, err := r.checkInKeys(ctx, id.MarkerKey(prefix, 0))
		if err != nil {
			return err
		}
		all = append(all, keys...)
	}
	maps.DeleteFunc(r.lists, func(key string, _ *listing) bool { return !slices.Contains(all, key) }) // its slot has moved

	for _, key := range all {
		if r.lists[key] == nil {
			r.lists[key] = &listing{position: -1, awaited: map[string]peer{}}
		}
		if err := r.checkInAtLocked(ctx, key, r.lists[key]); err != nil {
			return err
		}
	}

	if evictions := r.backend.countEvictions(); evictions != r.evictions {
		r.evictions = evictions
		r.lostUpTo = r.recent.position()

		// A missing check-in may have been evicted too.
		r.doubt = doubt{}
		r.awaitUntil = time.Time{}
	}

	if !r.isListedLocked() {
		r.dropLocked(allKeys)
	}
	r.listedUntil = began.Add(r.lease)
	return nil
}

// checkInAtLocked checks in under one key. If it finds another recall, it applies it, and checks in again to confirm it.
func (r *restorer) checkInAtLocked(ctx context.Context, key string, list *listing) error {
	hasCanary, err := r.backend.hasCanary(ctx, key, r.name)
	if err != nil {
		return err
	}

	for {
		position := r.recent.position() + 1
		found, err := r.backend.checkIn(ctx, key, checkIn{r.name, r.lease, position, list.serial, list.position})
		if err != nil {
			return err
		}

		r.noteLossLocked(list, found.position, hasCanary)
		list.peers = found.peers
		if !list.isBehind {
			list.position = position
		}

		isConfirmed := found.recall.serial == 0 || found.recall.serial == list.serial
		r.applyLocked(list, found.recall)
		if isConfirmed {
			return nil
		}
	}
}

// noteLossLocked looks for the signs of a loss. survived is the position of the line that a check-in has found.
func (r *restorer) noteLossLocked(list *listing, survived int64, hasCanary bool) {
	disconnects := r.backend.countDisconnects()
	reconnected := list.position >= 0 && disconnects != list.disconnects
	canaryDied := list.hasCanary && !hasCanary

	list.disconnects = disconnects
	list.isBehind = survived < list.position
	list.hasCanary = hasCanary

	// After a broken connection, another server may answer, which has the last check-in but not the writes after it.
	proven := list.isBehind || canaryDied
	if proven || reconnected {
		r.doubtLocked(min(survived, list.position)-1, proven)
	}

	// A canary alone can also have been evicted, by another program's scripts.
	if list.isBehind || canaryDied && reconnected {
		r.beginWaitLocked(list)
	}
}

// applyLocked drops the records that a recall names, unless it has done so before: a snapshot brings an earlier recall back.
func (r *restorer) applyLocked(list *listing, latest recall) {
	list.serial = latest.serial

	isApplied := func(serial int64) bool { return serial == 0 || slices.Contains(list.applied, serial) }
	switch {
	case isApplied(latest.serial):
		return
	case isApplied(latest.previous):
		r.dropLocked(latest.scope)
	default: // a recall was replaced before this replica read it
		r.dropLocked(allKeys)
	}

	list.applied = append(list.applied, latest.serial)
	if len(list.applied) > maxAppliedRecalls {
		list.applied = list.applied[1:]
	}
}

// dropLocked makes sure that no record in a scope is written again.
func (r *restorer) dropLocked(scope string) {
	r.recalls.Add(1)
	r.recent.recall(scope)
	r.renewer.recall(scope)
}

// acceptPositionsLocked lets the next check-in end the position 0 of each line that was behind, and reports whether any was.
func (r *restorer) acceptPositionsLocked() (wasBehind bool) {
	for _, list := range r.lists {
		if list.isBehind {
			list.position = 0
			list.isBehind = false
			wasBehind = true
		}
	}
	return wasBehind
}

func (r *restorer) plantCanariesLocked(ctx context.Context) error {
	for key, list := range r.lists {
		if list.hasCanary {
			continue
		}
		if err := r.backend.plantCanary(ctx, key, r.name); err != nil {
			return err
		}
		list.hasCanary = true
	}
	return nil
}

// beginWaitLocked makes claims wait for the replicas that were listed before a loss.
func (r *restorer) beginWaitLocked(list *listing) {
	for name, other := range list.peers {
		if !other.isSilent() {
			list.awaited[name] = other
		}
	}

	if !r.awaitsPeers.Swap(true) {
		r.awaitUntil = time.Now().Add(reconnectTime)
	}
}

// lookForPeersLocked ends the wait for each replica that has written its records again, and for all once the time is over.
func (r *restorer) lookForPeersLocked(ctx context.Context) error {
	awaitsAny := false
	for key, list := range r.lists {
		if time.Now().After(r.awaitUntil) {
			clear(list.awaited)
		}

		for name := range list.awaited {
			isBack, err := r.isBack(ctx, key, name, list.peers)
			if err != nil {
				return err
			}
			if isBack {
				delete(list.awaited, name)
			}
		}
		awaitsAny = awaitsAny || len(list.awaited) > 0
	}

	r.awaitsPeers.Store(awaitsAny)
	return nil
}

// isBack reports whether the server of a key has all the records of another replica.
func (r *restorer) isBack(ctx context.Context, key, name string, peers map[string]peer) (bool, error) {
	if peers[name].position == 0 { // it is not listed, or is still writing them
		return false, nil
	}
	return r.backend.hasCanary(ctx, key, name)
}

// checksIn reports whether another replica was alive at this one's last check-in.
func (r *restorer) checksIn(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, list := range r.lists {
		if line, isListed := list.peers[name]; isListed && !line.isSilent() {
			return true
		}
	}
	return false
}

// StopRestoring ends what [Store.Mark] does for lost records, so that [Store.Forget] in other processes does not wait
// for this one. Call it before the process exits.
func (s *Store) StopRestoring(ctx context.Context) error {
	r := s.restorer
	if r == nil {
		return nil
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	r.hasLeft = true
	r.listedUntil = time.Time{}

	for key := range r.lists {
		if _, err := r.backend.checkIn(ctx, key, checkIn{name: r.name}); err != nil { // with a lease of 0
			return wrap("check out", err)
		}
	}
	return nil
}
