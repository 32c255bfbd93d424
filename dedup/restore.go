package dedup

import (
	"context"
	"crypto/rand"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/dedup/id"
)

// restoreLease is how long after its last check-in a replica may still write its successes again. It bounds both the
// outage that a replica can repair, and how long Forget waits for a replica that was killed or is cut off.
const restoreLease = time.Minute

// restorer writes this process's recent successes again when Redis has lost them. It must never write one that an
// operator has deleted, and a missing key does not show which of the two has happened. So it follows these rules, which
// docs/model/restore.pml checks:
//
//   - It checks in with each renewal of the markers, and remembers successes only while it is listed. Forget waits until
//     every listed replica has dropped the success: see recall.go.
//   - It drops all successes once its listing may have expired, because Forget then no longer waits for it.
//   - It writes only after a sign of a loss, only successes that are newer than the check-in that has survived, and only
//     where the key is missing.
//   - After an eviction it writes a success only when its duplicate arrives. On a full server, each further write would evict
//     another record, perhaps a claim or an unknown outcome.
//
// A database gets no restorer. It may be restored together with the service's work, whose replay must not be skipped.
type restorer struct {
	backend restoringBackend
	batcher *batcher
	recent  *recentSuccesses
	name    string
	lease   time.Duration

	hasRecalledPage atomic.Bool // see recallAll
	recalledAt      sync.Map    // from a base to the time, by the store's clock, before which its successes are recalled

	mu          sync.Mutex // held during a whole check-in with its writes, so that no recall is confirmed in between
	prefixes    []string
	lists       map[string]listing // by key: one for each prefix and primary
	listedUntil time.Time
	hasLeft     bool
	evictions   int64               // the backend's count at the last check-in
	evictedUpTo int64               // the successes up to this position may be evicted
	doubtAfter  int64               // the successes after this position may be lost
	doubtUpTo   int64               // the last of them
	obstacles   map[Token]time.Time // the claims that were found in place of a lost success, and when
	restored    int
}

// restoringBackend is what a restorer needs of Redis. It also keeps go-redis's client out of the types that Store reaches.
// Otherwise the compiler generates that client's 800 methods anew in each package that uses a Store, which takes seconds.
type restoringBackend interface {
	renewMarkers(ctx context.Context, prefixes []string) (Marker, error)
	keyPerPrimary(ctx context.Context, candidateKey func(n int) string) ([]string, error)
	checkIn(ctx context.Context, key string, c checkIn) (lastPosition int64, latest recall, err error)
	postRecall(ctx context.Context, key, scope string, posted int64) (serial int64, unconfirmed int, err error)
	countEvictions() int64
	countDisconnects() int64
}

// listing is what a replica knows of its last check-in under one key.
type listing struct {
	position    int64
	serial      int64
	disconnects int64 // the dialer's count
}

func newRestorer(backend *redisBackend, batcher *batcher) *restorer {
	return &restorer{
		backend:   backend,
		batcher:   batcher,
		recent:    backend.recent,
		name:      rand.Text()[:12], // every check-in writes all names
		lease:     restoreLease,
		lists:     map[string]listing{},
		obstacles: map[Token]time.Time{},
	}
}

// mark renews the markers, and then writes the successes again that Redis has lost.
func (r *restorer) mark(ctx context.Context, prefixes []string) (Marker, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.prefixes = prefixes
	return r.markLocked(ctx)
}

func (r *restorer) markLocked(ctx context.Context) (Marker, error) {
	marker, err := r.backend.renewMarkers(ctx, r.prefixes) // also counts evictions
	if err == nil && !r.hasLeft {
		err = r.checkInLocked(ctx)
	}
	if err == nil {
		err = r.restoreLocked(ctx)
	}

	marker.Restored = r.restored
	return marker, err
}

// checkInLocked renews the replica's listing on every primary, and notes which successes may be lost.
func (r *restorer) checkInLocked(ctx context.Context) error {
	began := time.Now()

	for _, prefix := range r.prefixes {
		keys, err := r.backend.keyPerPrimary(ctx, func(n int) string { return id.CheckInKey(id.MarkerKey(prefix, 0), n) })
		if err != nil {
			return withRemedy(err)
		}

		for _, key := range keys {
			if err := r.checkInAtLocked(ctx, key); err != nil {
				return err
			}
		}
	}

	if evictions := r.backend.countEvictions(); evictions != r.evictions {
		r.evictions = evictions
		r.evictedUpTo = r.recent.position()
		r.doubtAfter = r.doubtUpTo // a missing check-in may have been evicted too
	}

	if !r.isListedLocked() {
		r.recent.reset()
	}
	r.listedUntil = began.Add(r.lease)

	maps.DeleteFunc(r.obstacles, func(_ Token, found time.Time) bool { return time.Since(found) > r.lease })
	return nil
}

// checkInAtLocked checks in under one key. If it finds a new recall, it applies it, and checks in again to confirm it.
func (r *restorer) checkInAtLocked(ctx context.Context, key string) error {
	for {
		last, listedBefore := r.lists[key]
		position := r.recent.position()

		survived, latest, err := r.backend.checkIn(ctx, key, checkIn{r.name, r.lease, position, last.serial})
		if err != nil {
			return err
		}

		// After a broken connection, another server may answer, which has the last check-in but not the writes after it.
		disconnects := r.backend.countDisconnects()
		if listedBefore && (survived < last.position || disconnects != last.disconnects) {
			r.doubtLocked(survived)
		}
		r.lists[key] = listing{position: position, serial: latest.serial, disconnects: disconnects}

		switch {
		case latest.serial == 0 || latest.serial == last.serial:
			return nil
		case latest.previous == last.serial:
			r.recent.recall(latest.scope)
		default: // a recall was replaced before this replica read it
			r.recent.reset()
		}
	}
}

func (r *restorer) isListedLocked() bool { return time.Now().Before(r.listedUntil) }

// doubtLocked notes that the successes after a position may be lost.
func (r *restorer) doubtLocked(after int64) {
	if r.doubtAfter < r.doubtUpTo { // the last restore has not finished
		after = min(after, r.doubtAfter)
	}

	r.doubtUpTo = r.recent.position()
	r.doubtAfter = max(after, r.doubtUpTo-maxRecent, 0)
}

// restoreLocked writes those of the doubted successes whose keys are missing. After an error, the next call continues.
func (r *restorer) restoreLocked(ctx context.Context) error {
	for r.doubtAfter < r.doubtUpTo && r.isListedLocked() {
		upTo := min(r.doubtAfter+batchSize, r.doubtUpTo)
		if err := r.restoreBatchLocked(ctx, r.recent.between(r.doubtAfter, upTo)); err != nil {
			return err
		}
		r.doubtAfter = upTo
	}
	return nil
}

func (r *restorer) restoreBatchLocked(ctx context.Context, successes []rememberedSuccess) error {
	reads := make([]operation, len(successes))
	for i, success := range successes {
		reads[i] = operation{kind: opRead, key: success.key}
	}
	replies, errs := r.batcher.doAll(ctx, reads)

	var writes []operation
	for i, found := range replies {
		switch {
		case isForeign(errs[i]):
		case errs[i] != nil:
			return errs[i]
		case found.record != nil:
			r.noteObstacleLocked(found.record)
		case successes[i].expires > found.now:
			writes = append(writes, successes[i].writeOver("", found.now))
		}
	}
	replies, errs = r.batcher.doAll(ctx, writes)

	for i, found := range replies {
		if errs[i] == nil && found.memo == "" {
			r.restored++
		} else if arrived, err := parseRecord(found.memo, found.now); err == nil {
			r.noteObstacleLocked(arrived)
		}
	}
	return firstError(errs)
}

// noteObstacleLocked notes a claim that stands where a success may be lost. If the claim is this process's own,
// recheck replaces it.
func (r *restorer) noteObstacleLocked(found *record) {
	if found.state == StateProcessing {
		r.obstacles[found.token] = time.Now()
	}
}

// writeOver returns the operation that writes the success, with its own expiry, if its key holds the expected bytes.
// The operation on memos is that compare-and-swap.
func (s rememberedSuccess) writeOver(expected string, now int64) operation {
	return operation{
		kind:      opMemo,
		key:       s.key,
		retention: max(1, s.expires-now),
		memo:      &memoChange{mode: memoReplace, expected: expected, text: s.record().encode()},
	}
}

// recheck returns the true reply to a claim that was granted as new, although this process remembers a success of its
// key. If Redis has lost that success, the success replaces the claim. Otherwise an operator has deleted it.
func (r *restorer) recheck(ctx context.Context, claim operation, granted reply) (reply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	_, isObstacle := r.obstacles[claim.token]
	if !isObstacle && r.isListedLocked() {
		if _, err := r.markLocked(ctx); err != nil {
			return reply{}, err
		}
		_, isObstacle = r.obstacles[claim.token]
	}

	success, position := r.recent.find(claim.key)
	isLost := position > 0 && (isObstacle || position <= r.evictedUpTo)
	if !isLost || !r.isListedLocked() {
		r.recent.drop(claim.key)
		return r.run(ctx, claim) // again, because Redis may have lost the claim, and got the success in its place
	}

	write := rememberedSuccess{claim.key, success}.writeOver(granted.record.encode(), granted.now)
	if _, err := r.run(ctx, write); err != nil {
		return reply{}, err
	}
	r.restored++

	verdict := decide(success.record(), &claim, granted.now)
	return reply{code: verdict.code, now: granted.now, record: verdict.record}, nil
}

// run runs one operation, which the metrics do not count.
func (r *restorer) run(ctx context.Context, op operation) (reply, error) {
	replies, errs := r.batcher.doAll(ctx, []operation{op})
	return replies[0], errs[0]
}

// StopRestoring ends what [Store.Mark] does for lost successes, so that [Store.Forget] in other processes does not wait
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
		if _, _, err := r.backend.checkIn(ctx, key, checkIn{name: r.name}); err != nil { // with a lease of 0
			return wrap("check out", err)
		}
	}
	return nil
}
