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
	_, err := s.settle(ctx, success(key, status, fp, retention(keep)))
	return err
}

func success(key string, status int, fp id.Fingerprint, retention int64) operation {
	if status < 0 || status > 999 {
		status = 0 // not an HTTP status
	}
	return operation{kind: opSucceed, key: key, status: uint16(status), fingerprint: fp, retention: retention, confirm: true}
}

// Wait ends the claim and allows the next one after the delay. With WaitUnknown the next claim also has to wait for the
// deadline, because the HTTP request may still be running.
func (s *Store) Wait(ctx context.Context, l *Lease, delay time.Duration, class WaitClass) (Settlement, error) {
	op := l.operation(opWait)
	op.delay, op.class = milliseconds(delay), class
	return s.settleLease(ctx, l, op)
}

// Bury marks the ID dead. Call it before publishing the dead letter, and retry with the same deadID (see NewDeadID).
// unknown means that this attempt's outcome is unknown.
func (s *Store) Bury(ctx context.Context, l *Lease, reason Reason, deadID string, unknown bool) (Settlement, error) {
	parsed, ok := parseDeadID(deadID)
	if !ok {
		return 0, fmt.Errorf("bury: invalid dead-id %q", deadID)
	}
	op := l.operation(opBury)
	op.reason, op.deadID, op.unknown = reason, parsed, unknown
	return s.settleLease(ctx, l, op)
}

// KeepDead restarts the retention of a dead record whose dead letter is not published yet. It leaves any other record alone.
func (s *Store) KeepDead(ctx context.Context, key, deadID string, keep time.Duration) error {
	parsed, ok := parseDeadID(deadID)
	if !ok {
		return fmt.Errorf("bury: invalid dead-id %q", deadID)
	}
	_, err := s.settle(ctx, operation{kind: opBury, key: key, token: NewToken(), deadID: parsed, retention: retention(keep)}) // holds no claim
	return err
}

// Release undoes a claim under which no HTTP request began: it restores the previous record, or deletes a new one.
func (s *Store) Release(ctx context.Context, l *Lease) (Settlement, error) {
	return s.settleLease(ctx, l, l.operation(opRelease))
}

// Clear resets the unknown outcomes, after a lookup showed that no request for the ID succeeded or is running.
// The lease continues. Release undoes Clear too.
func (s *Store) Clear(ctx context.Context, l *Lease) (Settlement, error) {
	settlement, err := s.settle(ctx, l.operation(opClear))
	if err == nil && settlement != Applied {
		l.Drop()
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
	_, err := s.settle(ctx, operation{kind: opUndead, key: key, deadID: parsed})
	return err
}

// settleLease drops the lease after any reply: either the claim has ended now, or it was already lost.
func (s *Store) settleLease(ctx context.Context, l *Lease, op operation) (Settlement, error) {
	l.beginEnd(NotOurs)
	settlement, err := s.settle(ctx, op)
	if err == nil {
		l.Drop()
	}
	return settlement, err
}

func (s *Store) settle(ctx context.Context, op operation) (Settlement, error) {
	result, err := s.do(ctx, op)
	if err != nil {
		return 0, err
	}
	return result.settlement(op.kind)
}
