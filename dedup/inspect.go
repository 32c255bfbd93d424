package dedup

import (
	"context"
	"fmt"
	"time"
)

// Sighting is a snapshot of one key.
type Sighting struct {
	Key    string
	Found  bool
	Record Record        // if Found
	Now    time.Time     // the store's clock, which the record's times refer to
	Left   time.Duration // until the key expires; 0 if the Redis user lacks +pttl
	Holder Holder        // processing: the replica that holds the claim

	value string // the stored bytes, for Forget
}

// Live reports whether the message may be in flight, so that a claim would get the verdict Busy.
func (s Sighting) Live() bool {
	return s.Found && s.Record.State == StateProcessing && s.Now.Before(s.Record.BusyUntil())
}

// HeldBy reports whether the token's claim holds the record, even if its lease has ended.
func (s Sighting) HeldBy(t Token) bool { return s.parsed().heldBy(t) }

// TakenFrom reports whether the current claim took over the token's claim, which a Release would restore.
func (s Sighting) TakenFrom(t Token) bool { return s.parsed().takenFrom(t) }

// Attempts returns the attempt that holds the record, and the attempt that was taken over. Either is zero if there is
// none.
func (s Sighting) Attempts() (holding, takenOver Attempt) {
	rec := s.parsed()
	if rec == nil {
		return Attempt{}, Attempt{}
	}
	return rec.attempt(s.Key), rec.previous.attempt(s.Key)
}

// parsed decodes the stored bytes. It returns nil if no record was found.
func (s Sighting) parsed() *record {
	rec, _ := parseRecord(s.value, s.Now.UnixMilli()) // fails only if no record was found
	return rec
}

// Look returns a snapshot of a key. It fails with ErrForeignRecord if the key holds anything but a record.
func (s *Store) Look(ctx context.Context, key string) (Sighting, error) {
	raw, err := s.backend.read(ctx, key)
	if err != nil {
		return Sighting{}, s.wrapReadError(key, err)
	}

	rec, err := raw.parse()
	if err != nil {
		return Sighting{}, s.wrapReadError(key, err)
	}

	snapshot := reply{now: raw.now, record: rec}.sighting(key)
	snapshot.Left = raw.ttl
	return snapshot, nil
}

// wrapReadError adds what an operator should check to the error of a read: the key, or the store's URL.
func (s *Store) wrapReadError(key string, err error) error {
	switch {
	case isForeign(err):
		return fmt.Errorf("read key %q: %w: %w", key, ErrForeignRecord, err)
	case s.isSQL():
		return fmt.Errorf("ask the store (DEDUP_URL) for the record: %w", err)
	default:
		return fmt.Errorf("ask the store (REDIS_URL) for the record: %w", err)
	}
}

// LookAll returns a snapshot or an error for each key, in shared round trips. It does not set Sighting.Left.
func (s *Store) LookAll(ctx context.Context, keys []string) ([]Sighting, []error) {
	ops := make([]operation, len(keys))
	for i, key := range keys {
		ops[i] = operation{kind: opRead, key: key}
	}

	replies, errs := s.batcher.doAll(ctx, ops)

	snapshots := make([]Sighting, len(keys))
	for i, result := range replies {
		errs[i] = s.countAndWrap(&ops[i], errs[i])
		snapshots[i] = result.sighting(keys[i])
	}

	return snapshots, errs
}

// sighting returns the snapshot of the key that a reply carries.
func (r reply) sighting(key string) Sighting {
	snapshot := Sighting{Key: key, Now: time.UnixMilli(r.now)}
	if r.record != nil {
		snapshot.Found = true
		snapshot.Record = r.record.export()
		snapshot.Holder = r.record.token.holder()
		snapshot.value = r.record.encode()
	}
	return snapshot
}

// Forget deletes a record in any state, unless it has changed since Look. The caller decides whether that is safe.
// A holder of the deleted record loses its lease at the next renewal, but can still record a success.
//
// Before it deletes a success, a claim or an unknown outcome in Redis, it waits until no process remembers it, at most
// [RecallTimeout]. See [Store.Mark].
func (s *Store) Forget(ctx context.Context, snapshot Sighting) (forgotten bool, err error) {
	if err := s.recallOne(ctx, snapshot); err != nil {
		return false, err
	}

	settlement, err := s.settle(ctx, operation{kind: opForget, key: snapshot.Key, expected: snapshot.value})
	return settlement == Applied, err
}
