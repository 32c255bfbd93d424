package delivery

import (
	"context"
	"log/slog"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/wait"
)

// maxUnrecordedSuccesses limits how many successes of a queue wait for the store to come back.
const maxUnrecordedSuccesses = 10_000

// recordAndAck records a success and only then acks, so that a crash in between causes a duplicate that is recognised,
// not executed.
//
// It takes ownership of the attempt and returns at once, which frees the handler for the next delivery. The goroutine
// that reads the store's replies then acks their deliveries, which saves a wake-up for each message.
func (d *Deliverer) recordAndAck(a *Attempt, status int) {
	m := a.Message
	if a.Claim.Lease == nil {
		d.ackUnclaimed(a, status)
		return
	}

	d.Handlers.enter() // a pause or a shutdown now waits until finishSuccess has run
	d.Records.Store.SucceedThen(a.Claim.Lease, m.Success(status), dedup.CallTimeout, func(err error) {
		// This runs in a goroutine of the store, which must not block on retries, a reply, or a stalled log.
		mayBlock := err != nil || d.hasCaller(m) || d.Log.Enabled(a.AbortCtx, slog.LevelDebug)
		if mayBlock {
			go d.finishSuccess(a, status, err)
			return
		}
		d.finishSuccess(a, status, nil)
	})
}

// finishSuccess closes a successful attempt and acks its delivery. writeErr is the result of the first try to record
// the success.
//
// A failed write is retried for as long as the process lives. If the lease ends or a shutdown begins first, the delivery
// is acked anyway: the work is done, and a redelivery would repeat it. In a shutdown, the broker or this process may be
// gone long before the lease ends.
func (d *Deliverer) finishSuccess(a *Attempt, status int, writeErr error) {
	defer d.Handlers.leave()

	d.reply(a) // even after a failed write, because the caller would not outwait the store's outage

	m := a.Message
	delays := message.StoreBackoff()
	outcome := message.Done

	for writeErr != nil {
		mayRetry := d.awaitNextWrite(a.AbortCtx, writeErr, &delays)

		mustAckNow := !mayRetry || a.Claim.Lease.Left() <= 0 || d.isShuttingDown()
		alreadyAcked := outcome == message.Unrecorded
		if mustAckNow && !alreadyAcked {
			outcome = message.Unrecorded
			d.ackUnrecorded(m, writeErr)
		}
		if !mayRetry {
			break
		}

		// The retry ends with AbortCtx, because a shutdown has no time for a store that has already failed.
		_, err := d.writeDone(a.AbortCtx, m.Key, m.Success(status))
		cutOff := err != nil && a.AbortCtx.Err() != nil
		if !cutOff { // otherwise keep the store's own error for the log
			writeErr = err
		}
	}

	if writeErr == nil {
		d.CountSuccess(m.Key)
	}
	a.close()
	d.settle(m, message.Ack(outcome))
}

func (d *Deliverer) isShuttingDown() bool {
	select {
	case <-d.Shutdown:
		return true
	default:
		return false
	}
}

// awaitNextWrite closes the store's gate after a failed write, and sleeps until the next try. It returns false if no
// try should follow, because the error concerns only this key or abortCtx has ended.
func (d *Deliverer) awaitNextWrite(abortCtx context.Context, writeErr error, delays *wait.Backoff) bool {
	d.Records.closeGateOn(writeErr)
	return isStoreFailure(writeErr) && wait.Sleep(abortCtx, delays.Next()) == nil
}

// ackUnrecorded acks a delivery whose success could not be recorded in time, and logs the risk.
func (d *Deliverer) ackUnrecorded(m *message.Message, writeErr error) {
	d.Telemetry.CountUnrecorded()
	d.Log.Error("the success of a message could not be recorded: acking it and retrying. Until then a duplicate can be processed again",
		"id", m.LogID(), "error", writeErr.Error())

	m.Session.Settle(m.DeliveryTag, session.Ack)
	m.Position.Leave() // under ORDERING, its successors need not wait for the store
}

// ackUnclaimed acks a message that succeeded without a claim. It does not wait for the success to be recorded.
func (d *Deliverer) ackUnclaimed(a *Attempt, status int) {
	m := a.Message
	d.CountSuccess(m.Key)
	if m.Key != "" { // a message without an ID has no record
		d.recordLate(a.AbortCtx, m.Key, m.Success(status))
	}

	d.reply(a)
	a.close()
	d.settle(m, message.Ack(message.Done))
}

// recordLate records a success in the background, as soon as the store is up. The success stays unrecorded if
// maxUnrecordedSuccesses are waiting already, if its key holds foreign data, or if the process ends first.
func (d *Deliverer) recordLate(abortCtx context.Context, key string, success dedup.Success) {
	pending := d.unrecordedSuccesses.Add(1)
	if pending > maxUnrecordedSuccesses {
		d.unrecordedSuccesses.Add(-1)
		d.Telemetry.CountUnrecorded()
		return
	}

	d.Handlers.Go(func() {
		defer d.unrecordedSuccesses.Add(-1)

		// At a shutdown, the write must end in time for the log to name the key.
		const lastWriteTimeout = message.ShutdownReserve * 4 / 10
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		stopWatching := context.AfterFunc(abortCtx, func() { time.AfterFunc(lastWriteTimeout, cancel) })
		defer stopWatching()

		delays := message.StoreBackoff()
		for {
			_, err := d.writeDone(ctx, key, success)
			if err == nil {
				return
			}

			mayRetry := d.awaitNextWrite(abortCtx, err, &delays)
			if !mayRetry {
				d.Telemetry.CountUnrecorded()
				d.Log.Error("the success of a message stays unrecorded: a duplicate can be processed again",
					"key", key, "error", err.Error())
				return
			}
		}
	})
}

// writeDone tries once to record a success. It needs no claim, because a success replaces whatever the record says,
// apart from an earlier success. It returns the done record.
func (d *Deliverer) writeDone(ctx context.Context, key string, success dedup.Success) (dedup.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, dedup.CallTimeout)
	defer cancel()

	return d.Records.Store.SucceedAs(ctx, key, success, d.Cfg.Dedup.Retention)
}

// CountSuccess releases the brake, adds to the budget for refusals, and takes the message off the list of recent
// failures.
func (d *Deliverer) CountSuccess(key string) {
	d.Limiter.RecordSuccess()
	d.Refusals.RecordSuccess()
	d.Telemetry.Failures.Forget(key)
}
