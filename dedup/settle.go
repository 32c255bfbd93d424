package dedup

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/dedup/id"
)

// Settlement is the result of an operation that only the holder of a claim may run.
type Settlement uint8

// The settlements.
const (
	Applied   Settlement = iota + 1 // the record was changed
	FoundDone                       // the message already succeeded: ack it
	NotOurs                         // the record is gone or belongs to another claim: claim again
)

func (s Settlement) String() string {
	return enumName("settlement", s, Applied, "applied", "found-done", "not-ours")
}

// WaitClass is why a message waits for a retry.
type WaitClass uint8

// The classes.
const (
	WaitFailed   WaitClass = iota // the attempt failed
	WaitDeferred                  // the service asked for a later retry
	WaitUnknown                   // the attempt's outcome is unknown
)

func (c WaitClass) String() string {
	return enumName("class", c, WaitFailed, "failed", "deferred", "unknown")
}

// Succeed records a success, regardless of who holds the record. Retry until it returns nil, then drop the lease.
// It also fails if fewer than DEDUP_WAIT_REPLICAS confirm the write.
func (s *Store) Succeed(ctx context.Context, key string, status int, fp id.Fingerprint, keep time.Duration) error {
	_, err := s.SucceedAs(ctx, key, Success{Status: status, Fingerprint: fp}, keep)
	return err
}

// SucceedAs is like Succeed, and can also record the kind of the message. It returns the done record, which is that of
// an earlier success if there was one.
func (s *Store) SucceedAs(ctx context.Context, key string, success Success, keep time.Duration) (Record, error) {
	result, err := s.do(ctx, success.operation(key, retentionMillis(keep)))
	if err != nil {
		return Record{}, err
	}

	if _, err := result.settlement(opSucceed); err != nil || result.record == nil {
		return Record{}, err
	}
	return result.record.export(), nil
}

// Wait ends the claim and allows the next one after the delay. With WaitUnknown the next claim also has to wait for the
// deadline, because the HTTP request may still be running.
func (s *Store) Wait(ctx context.Context, lease *Lease, delay time.Duration, class WaitClass) (Settlement, error) {
	op := lease.operation(opWait)
	op.delay = milliseconds(delay)
	op.class = class

	return s.endClaim(ctx, lease, op)
}

// Bury marks the ID dead, for a reason such as [ReasonRejected]. If you keep a dead letter, call Bury before you publish
// that. Retry with the same deadID (see NewDeadID).
// unknown means that this attempt's outcome is unknown.
func (s *Store) Bury(ctx context.Context, lease *Lease, reason Reason, deadID string, unknown bool) (Settlement, error) {
	parsed, ok := parseDeadID(deadID)
	if !ok {
		return 0, fmt.Errorf("bury: invalid dead-id %q", deadID)
	}

	op := lease.operation(opMarkDead)
	op.reason = reason
	op.deadID = parsed
	op.unknown = unknown

	return s.endClaim(ctx, lease, op)
}

// KeepDead restarts the retention of a dead record whose dead letter is not published yet. It leaves any other record
// alone.
func (s *Store) KeepDead(ctx context.Context, key, deadID string, keep time.Duration) error {
	parsed, ok := parseDeadID(deadID)
	if !ok {
		return fmt.Errorf("bury: invalid dead-id %q", deadID)
	}

	// Marking a record dead again, under the same dead-id, only restarts its retention.
	_, err := s.settle(ctx, operation{
		kind:      opMarkDead,
		key:       key,
		token:     NewToken(), // matches no claim, so a record that is being processed stays unchanged
		deadID:    parsed,
		retention: retentionMillis(keep),
	})
	return err
}

// Release undoes a claim under which no HTTP request began: it restores the previous record, or deletes a new one.
func (s *Store) Release(ctx context.Context, lease *Lease) (Settlement, error) {
	lease.markReleased()
	return s.endClaim(ctx, lease, lease.operation(opRelease))
}

// Clear resets the record's unknown outcomes, after a lookup showed that no request for the ID succeeded or is running.
// The lease continues, unless the claim no longer holds the record. A later Release undoes Clear too.
func (s *Store) Clear(ctx context.Context, lease *Lease) (Settlement, error) {
	settlement, err := s.settle(ctx, lease.operation(opClear))

	refused := err == nil && settlement != Applied
	if refused {
		lease.Drop()
	}
	return settlement, err
}

// Undead deletes a dead record once its dead letter is published, so that any tool can redrive the message.
// It keeps a record that has a different dead-id or ever had an unknown outcome.
func (s *Store) Undead(ctx context.Context, key, deadID string) error {
	parsed, ok := parseDeadID(deadID)
	if !ok {
		return fmt.Errorf("undead: invalid dead-id %q", deadID)
	}

	_, err := s.settle(ctx, operation{kind: opDeleteDead, key: key, deadID: parsed})
	return err
}

// endClaim runs an operation that ends a claim. It drops the lease after any reply: either the claim has ended now,
// or the claim was already lost. After an error the lease continues.
func (s *Store) endClaim(ctx context.Context, lease *Lease, op operation) (Settlement, error) {
	lease.expectOwnResult(NotOurs) // what a renewal gets once the claim has ended

	result, err := s.do(ctx, op)
	if err == nil && op.kind != opRelease && lease.mayHaveLostClaim(result) {
		result, err = s.repairAndRepeat(ctx, op)
	}
	if err != nil {
		return 0, err
	}

	settlement, err := result.settlement(op.kind)
	if err != nil {
		return 0, err
	}

	lease.Drop()
	return settlement, nil
}

// settle runs an operation and returns its reply as a Settlement.
func (s *Store) settle(ctx context.Context, op operation) (Settlement, error) {
	result, err := s.do(ctx, op)
	if err != nil {
		return 0, err
	}

	return result.settlement(op.kind)
}
