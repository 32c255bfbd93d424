package dedup

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"rabbitonce/dedup/id"
)

const (
	// RecallTimeout is the longest that [Store.Forget] waits for other processes, before it fails.
	RecallTimeout = restoreLease + CallTimeout

	// recallPollInterval is how often a recall asks whether all replicas have confirmed it.
	recallPollInterval = 100 * time.Millisecond

	// maxRecalledKeys is how many keys one recall may name. Every check-in writes the latest recall again.
	maxRecalledKeys = 200

	// keysMark begins a scope that names keys. No base begins with it.
	keysMark = "\x00"

	// allKeys is the scope of every record.
	allKeys = ""
)

// scopeOfKeys returns the scope that names these keys, by their checksums. A key that matches by chance is recalled too,
// which only ends its protection.
func scopeOfKeys(keys ...string) string {
	scope := keysMark
	for _, key := range keys {
		scope += checksumOf(key)
	}
	return scope
}

func checksumOf(key string) string {
	sum := sha256.Sum256([]byte(key))
	return string(sum[:4])
}

// isInScope reports whether a scope covers a record's key.
func isInScope(scope, key string) bool {
	if checksums, namesKeys := strings.CutPrefix(scope, keysMark); namesKeys {
		return strings.Contains(checksums, checksumOf(key))
	}

	base, _ := splitKey(key)
	return scope == allKeys || base == scope
}

// recall returns once no replica remembers a record in the scope, which is a base or comes from scopeOfKeys. Each replica
// has then confirmed that, or its listing has expired. sibling is any key or base with the scope's prefix.
//
// It comes before the deletion, because a store that is emptied a moment later could no longer tell the replicas.
func (r *restorer) recall(ctx context.Context, sibling, scope string) error {
	ctx, cancel := context.WithTimeout(ctx, RecallTimeout)
	defer cancel()

	key := id.CheckInKey(sibling, 0) // every replica checks in under the first key

	var posted int64
	for {
		serial, unconfirmed, err := r.backend.postRecall(ctx, key, scope, posted)
		if err != nil || unconfirmed == 0 {
			return wrap("tell the replicas", err)
		}
		posted = serial

		select {
		case <-time.After(recallPollInterval):
		case <-ctx.Done():
			return fmt.Errorf("wait for %d replica(s) that may remember the record: %w", unconfirmed, context.Cause(ctx))
		}
	}
}

// countRecalls returns how often this process has dropped records from its memory.
func (s *Store) countRecalls() int64 {
	if s.restorer == nil {
		return 0
	}
	return s.restorer.recalls.Load()
}

// mayBeRemembered reports whether a replica could write the record again.
func (s Sighting) mayBeRemembered() bool {
	return s.Record.State == StateDone || s.Record.State == StateProcessing || s.Record.EverUnknown
}

// recallOne recalls the record that a snapshot shows. A claim is recalled only once: it may be renewed during the wait, and
// the next try to delete it must not take as long.
func (s *Store) recallOne(ctx context.Context, snapshot Sighting) error {
	r := s.restorer
	if r == nil || !snapshot.mayBeRemembered() {
		return nil
	}
	if token := r.recalledClaim.Load(); token != nil && snapshot.HeldBy(*token) {
		return nil
	}

	if err := r.recall(ctx, snapshot.Key, scopeOfKeys(snapshot.Key)); err != nil {
		return err
	}

	holding, _ := snapshot.Attempts()
	r.recalledClaim.Store(&holding.Token)
	return nil
}

// recallAll recalls the records that the snapshots show. If they are many, or follow others as the pages of a pass do,
// it recalls all records of their queues, so that the pass waits at most twice.
func (s *Store) recallAll(ctx context.Context, snapshots []Sighting) error {
	r := s.restorer
	if r == nil {
		return nil
	}

	var keys []string
	for _, snapshot := range snapshots {
		if snapshot.mayBeRemembered() {
			keys = append(keys, snapshot.Key)
		}
	}
	if len(keys) == 0 {
		return nil
	}

	isFirstPage := !r.hasRecalledPage.Swap(true)
	if isFirstPage && len(keys) <= maxRecalledKeys {
		return r.recall(ctx, keys[0], scopeOfKeys(keys...))
	}
	return s.recallQueues(ctx, snapshots)
}

// recallQueues recalls all records of each queue of which the snapshots show one. That lasts for later calls too, unless
// they have a newer record.
func (s *Store) recallQueues(ctx context.Context, snapshots []Sighting) error {
	recalledNow := map[string]bool{}
	for _, snapshot := range snapshots {
		base, _ := splitKey(snapshot.Key)
		recalledAt, _ := s.restorer.recalledAt.Load(base)
		until, _ := recalledAt.(time.Time)
		isRecalled := snapshot.Record.State == StateDone && snapshot.Record.At.Before(until)
		if !snapshot.mayBeRemembered() || isRecalled || recalledNow[base] {
			continue
		}

		now, err := s.Now(ctx)
		if err != nil {
			return err
		}
		if err := s.restorer.recall(ctx, base, base); err != nil {
			return err
		}

		s.restorer.recalledAt.Store(base, now)
		recalledNow[base] = true
	}
	return nil
}
