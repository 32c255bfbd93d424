package pipeline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/status"
)

const (
	// confirmGrace is how long a drain still waits for a confirm. Without one, the next consumer publishes the dead letter again.
	confirmGrace = 2 * time.Second
	// clearDelay is the time between settling a dead message and deleting its record. A quorum queue may not have committed the ack
	// yet. If the channel is lost then, the message is redelivered and must still find its record dead.
	clearDelay = time.Second
)

// DeadLetterInfo says why a message was dead-lettered.
type DeadLetterInfo struct {
	Reason     dedup.Reason
	DeadID     string // "" without a dead record: missing ID, conflict, no claim (but see unclaimedDeadID)
	Attempts   int
	Status     int    // of the last response; 0 without one
	Problem    string // error of the last attempt
	Response   []byte // beginning of the last response
	FirstSeen  time.Time
	keepRecord bool // an outcome was unknown, so the dead record must stay
}

// Cause returns the reason, with the last status if there was one.
func (i DeadLetterInfo) Cause() string {
	if i.Status == 0 {
		return i.Reason.String()
	}
	return fmt.Sprintf("%s (status %d)", i.Reason, i.Status)
}

// deadLetters publishes all dead letters of a queue. The order is: record `dead`, publish, confirm, ack, delete the record.
// Conflicts, messages without an ID or a claim, and duplicates of a dead message begin at publish. decide.go has the reasons.
type deadLetters struct {
	cfg        *config.Queue
	log        *slog.Logger
	publisher  Publisher
	dependency *flow.Dependency
	recorder   *recorder
	journal    *journal
	oversized  *oversized
	delayer    *delayer
	refusals   refusals
}

// recordAndPublish writes `dead` first, so that no duplicate is POSTed meanwhile. res is nil if this claim made no POST.
func (d *deadLetters) recordAndPublish(
	abortCtx, drainCtx context.Context, m *message, claim dedup.Claim, reason dedup.Reason, res *forward.Result,
) result {
	rec, unknown := claim.Record, res != nil && res.Outcome == forward.Unknown
	info := DeadLetterInfo{
		Reason: reason, DeadID: dedup.NewDeadID(), Attempts: rec.Attempts, FirstSeen: rec.FirstClaimed, keepRecord: rec.EverUnknown || unknown,
	}
	if m.job != nil { // so that a late report of success is still recorded
		info.DeadID = claim.Lease.DeadID(res != nil)
	}
	if res == nil || res.Outcome == forward.Reject && res.Status == 0 {
		info.Attempts-- // this attempt sent nothing
	}
	if res != nil {
		info.Status, info.Response, info.Problem = res.Status, res.Excerpt, answer.ErrText(res.Err)
	}
	if r, ok := d.recorder.markDead(abortCtx, claim.Lease, info, unknown); !ok {
		return r
	}
	return d.publish(drainCtx, m, info)
}

// publish retries until the broker confirms the dead letter, or the message's copy in a wait queue (refused.go). If drainCtx ends
// first, the delivery is returned and its next consumer publishes it. With DEADLETTER_MODE=reject nothing is published, and the
// settlement calls reject.
func (d *deadLetters) publish(drainCtx context.Context, m *message, info DeadLetterInfo) result {
	dead := settleAs(dispositionDead)
	if !info.keepRecord {
		dead.clearDeadID = info.DeadID
	}
	byReject := d.cfg.DeadLetterMode == config.DeadLetterByReject
	if byReject {
		if dead.reject = &info; d.rejectRefusal() == nil {
			d.dependency.Up()
			return dead
		}
	}
	d.delayer.addWaiting(1)
	defer d.delayer.addWaiting(-1)
	refusal := refusal{deadLetters: d, m: m}
	defer refusal.end()
	if m.key != "" { // messages without an ID are only counted, after the confirm
		d.journal.listDeadLetter(m, info, status.UnpublishedSuffix)
	}
	if info.FirstSeen.IsZero() {
		info.FirstSeen = m.firstSeen
	}
	delays := backoff.Backoff{First: 200 * time.Millisecond, Last: 10 * time.Second}
	defer d.oversized.trying.CompareAndSwap(m, nil)
	for drainCtx.Err() == nil {
		var err error
		if !byReject {
			err = d.publishToFit(drainCtx, m, info)
		} else if err = d.rejectRefusal(); err == nil {
			d.dependency.Up()
			return dead
		}
		if err == nil {
			d.dependency.Up()
			d.oversized.letterAccepted(m)
			d.journal.noteDeadLetter(m, info, d.cfg.DeadLetterQueue)
			return dead
		}
		if errors.Is(err, publish.ErrTooLarge) {
			if r := d.oversized.letterRefused(m, info, err); r.final {
				return r
			}
		}
		if drainCtx.Err() == nil && refusal.wait(drainCtx, info, err, delays.Next()) {
			return settleAs(dispositionDelayed)
		}
	}
	return settleAs(dispositionReturned)
}

// publishOnce publishes to DEADLETTER_QUEUE. It outlasts drainCtx by confirmGrace, unless the session is lost and cannot ack anyway.
func (d *deadLetters) publishOnce(drainCtx context.Context, m *message, info DeadLetterInfo) error {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(drainCtx))
	defer cancel(nil)
	stop := context.AfterFunc(drainCtx, func() {
		if cause := context.Cause(drainCtx); errors.Is(cause, session.ErrEnded) {
			cancel(cause)
		} else {
			time.AfterFunc(confirmGrace, func() { cancel(cause) })
		}
	})
	defer stop()
	frameSize, err := d.publisher.FrameSize(ctx)
	if err != nil {
		return err
	}
	msg, leftOut := ComposeDeadLetter(d.cfg.Name, m.Delivery, info, frameSize)
	err = d.publisher.Publish(ctx, broker.DeadLetterQueue(d.cfg.DeadLetterQueue), msg)
	if err == nil && len(leftOut) > 0 {
		d.log.Warn("headers of the message did not fit into its dead letter and were left out, the largest first",
			"id", m.logID(), "left_out", len(leftOut))
	}
	return err
}

// reject sends the delivery to its queue's own dead-letter exchange. If the session ends first it reports false and counts nothing:
// the message is redelivered and finds its record dead.
func (d *deadLetters) reject(m *message, info DeadLetterInfo) bool {
	if !m.session.RejectNow(m.DeliveryTag) {
		return false
	}
	d.journal.noteDeadLetter(m, info, "")
	return true
}

// clearRecord deletes a dead record after clearDelay, so that any tool can redrive the message. The record stays if the session is
// lost before then.
func (d *deadLetters) clearRecord(m *message, deadID string) {
	s, key, logID := m.session, m.key, m.logID() // do not keep the body alive
	d.recorder.handlers.Go(func() {
		due := time.After(clearDelay)
		select {
		case <-due:
		case <-s.Ended:
			if s.Lost != nil {
				return
			}
			<-due
		}
		if err := d.recorder.store.Undead(d.recorder.timeout.context(), key, deadID); err != nil {
			d.log.Warn("the record of a dead letter could not be deleted: until it expires, this ID is processed only with x-rabbitonce-dead-id",
				"id", logID, "error", err.Error())
		}
	})
}

// ComposeDeadLetter returns the original message with info in its headers, and the names of headers that did not fit.
func ComposeDeadLetter(queue string, d *broker.Delivery, info DeadLetterInfo, frameSize int) (msg broker.Publishing, leftOut []string) {
	const prefix = republish.HeaderPrefix
	now := time.Now()
	if info.FirstSeen.After(now) { // the store's clock may be ahead
		info.FirstSeen = now
	}
	msg = republish.Copy(d, prefix)
	h := msg.Headers
	h[prefix+"reason"] = info.Reason.String()
	h[prefix+"attempts"] = int64(info.Attempts)
	h[prefix+"queue"] = queue
	h[prefix+"first-seen"] = republish.FormatTime(info.FirstSeen)
	h[prefix+"dead-at"] = republish.FormatTime(now)
	republish.SetOrClear(h, prefix+"dead-id", info.DeadID)
	republish.SetOrClear(h, prefix+"error", republish.Shorten(info.Problem))
	republish.SetOrClear(h, prefix+"response", strings.ToValidUTF8(string(info.Response), "?"))
	delete(h, verdictHeader)
	delete(h, prefix+"left-out")
	delete(h, prefix+"status")
	if info.Status != 0 {
		h[prefix+"status"] = int64(info.Status)
	}
	return msg, republish.FitHeaders(h, republish.HeaderRoom(msg, frameSize))
}
