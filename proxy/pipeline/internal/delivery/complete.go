package delivery

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

const (
	// maxLateSuccesses limits how many successes of a queue wait for the store to come back.
	maxLateSuccesses = 10_000
	// ClearDelay is the time between settling a dead message and deleting its record. A quorum queue may not have committed the ack
	// yet. If the channel is lost then, the message is redelivered and must still find its record dead.
	// Otherwise it would start again at attempt 1. The cost: a message that is put back within this time, without its dead-id, is
	// dead-lettered again.
	ClearDelay = time.Second
)

// Completer ends the deliveries of one queue: it records successes, and every delivery leaves through settle.
type Completer struct {
	Cfg       *config.Queue
	Log       *slog.Logger
	Telemetry *telemetry.Telemetry
	Limiter   *flow.Limiter
	Records   *Records
	Handlers  *Handlers
	// BeforeClear, if not nil, is called ClearDelay before a dead record is deleted. After an error the record stays.
	BeforeClear func(ctx context.Context, key string, fingerprint id.Fingerprint, l *message.DeadLetter) error

	late atomic.Int64 // successes without a claim that are not recorded yet
}

// recordAndAck writes `done` and only then acks, so that a crash in between causes a duplicate that is recognised, not executed.
// It takes the attempt over and returns at once, which frees the handler for the next delivery.
// The goroutine that reads the store's reply then acks its whole batch, which saves a wake-up for each message.
func (c *Completer) recordAndAck(a *Attempt, status int) {
	m := a.Message
	if a.Claim.Lease == nil {
		c.CountSuccess(m.Key)
		c.recordLate(a.AbortCtx, m.Key, m.Fingerprint, status)
		a.Close()
		c.settle(m, message.Ack(message.Done))
		return
	}
	c.Handlers.enter()
	c.Records.Store.SucceedThen(a.Claim.Lease, status, m.Fingerprint, message.RecordTimeout, func(err error) {
		// This runs in a goroutine of the store, which must not block: neither on retries, nor on a log whose reader has stalled.
		if err != nil || c.Log.Enabled(a.AbortCtx, slog.LevelDebug) {
			go c.finishSuccess(a, status, err)
		} else {
			c.finishSuccess(a, status, nil)
		}
	})
}

// finishSuccess retries writing `done` after err, for as long as the process lives. If the lease or AbortCtx ends first, it acks the
// delivery anyway: the work is done, and a redelivery would repeat it.
func (c *Completer) finishSuccess(a *Attempt, status int, err error) {
	defer c.Handlers.leave()
	m, delays := a.Message, message.StoreBackoff()
	outcome := message.Done
	for err != nil {
		giveUp := !c.Records.closeGateOn(err) || backoff.Sleep(a.AbortCtx, delays.Next()) != nil
		if outcome == message.Done && (giveUp || a.Claim.Lease.Left() <= 0) {
			outcome = message.Unrecorded
			c.Telemetry.CountUnrecorded()
			c.Log.Error("the success of a message could not be recorded: acking it and retrying. Until then a duplicate would be processed again",
				"id", m.LogID(), "error", err.Error())
			m.Session.Settle(m.DeliveryTag, session.Ack)
			m.Position.Leave() // its successors need not wait for the store
		}
		if giveUp {
			break
		}
		// Under AbortCtx, because a shutdown has no time for a store that has already failed.
		if latest := c.writeDone(a.AbortCtx, m.Key, m.Fingerprint, status); latest == nil || a.AbortCtx.Err() == nil {
			err = latest
		}
	}
	if err == nil {
		c.CountSuccess(m.Key)
	}
	a.Close()
	c.settle(m, message.Ack(outcome))
}

// recordLate records a success without a claim in the background, as soon as the store is up. Successes beyond maxLateSuccesses,
// and those still pending at shutdown, stay unrecorded.
func (c *Completer) recordLate(abortCtx context.Context, key string, fingerprint id.Fingerprint, status int) {
	if key == "" {
		return
	}
	if c.late.Add(1) > maxLateSuccesses {
		c.late.Add(-1)
		c.Telemetry.CountUnrecorded()
		return
	}
	c.Handlers.Go(func() {
		defer c.late.Add(-1)
		for delays := message.StoreBackoff(); ; {
			err := c.writeDone(context.Background(), key, fingerprint, status)
			if err == nil {
				return
			}
			c.Records.closeGateOn(err)
			if backoff.Sleep(abortCtx, delays.Next()) != nil {
				c.Telemetry.CountUnrecorded()
				c.Log.Error("the success of a message stays unrecorded: a duplicate would be processed again", "key", key)
				return
			}
		}
	})
}

// writeDone makes one try. It needs no claim, because a success is recorded whatever the record says.
func (c *Completer) writeDone(ctx context.Context, key string, fingerprint id.Fingerprint, status int) error {
	ctx, cancel := context.WithTimeout(ctx, message.RecordTimeout)
	defer cancel()
	return c.Records.Store.Succeed(ctx, key, status, fingerprint, c.Cfg.Dedup.Retention)
}

// CountSuccess releases the brake, and takes the message off the list of recent failures.
func (c *Completer) CountSuccess(key string) {
	c.Limiter.RecordSuccess()
	c.Telemetry.Failures.Forget(key)
}

// settle acks, rejects or returns the delivery on the session that brought it, and lets its successor in order start.
func (c *Completer) settle(m *message.Message, next message.Next) {
	m.Body = nil // the settlement brings the next delivery, which needs the memory
	if next.Kind == message.KindReject {
		if m.Session.RejectNow(m.DeliveryTag) {
			c.Telemetry.DeadLettered(m, *next.Dead, "")
		} else {
			next = message.Requeue() // the session has ended: the message is redelivered and finds its record dead
		}
	}
	c.Telemetry.Settled(m, next.Outcome)
	switch {
	case next.Dead != nil && next.Dead.DeadID != "" && !next.Dead.KeepRecord:
		if next.Kind == message.KindReject || m.Session.AckNow(m.DeliveryTag) {
			c.clearRecord(m, next.Dead)
		}
	case next.Kind == message.KindReject, next.Outcome == message.Unrecorded: // both are settled already
	case next.Kind == message.KindAck:
		m.Session.Settle(m.DeliveryTag, session.Ack)
	case next.Kind == message.KindSetAside:
		m.Session.Settle(m.DeliveryTag, session.SetAside)
	default:
		m.Session.Settle(m.DeliveryTag, session.Requeue)
	}
	m.Position.Leave()
}

// clearRecord deletes a dead record after ClearDelay, so that any tool can redrive the message. The record stays if the session is
// lost before then.
func (c *Completer) clearRecord(m *message.Message, l *message.DeadLetter) {
	s, key, fingerprint, logID := m.Session, m.Key, m.Fingerprint, m.LogID() // do not keep the body alive
	c.Handlers.Go(func() {
		var err error
		if c.BeforeClear != nil {
			ctx, cancel := message.RecordContext()
			err = c.BeforeClear(ctx, key, fingerprint, l)
			cancel()
		}
		due := time.After(ClearDelay)
		select {
		case <-due:
		case <-s.Ended:
			if s.Lost != nil {
				return
			}
			<-due
		}
		ctx, cancel := message.RecordContext()
		defer cancel()
		if err == nil {
			err = c.Records.Store.Undead(ctx, key, l.DeadID)
		}
		if err != nil {
			c.Log.Warn("the record of a dead letter could not be deleted: until it expires, this ID is processed only with x-rabbitonce-dead-id",
				"id", logID, "error", err.Error())
		}
	})
}
