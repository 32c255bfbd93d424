package consumer

import (
	"context"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/rabbit/policy"
	"rabbitonce/proxy/internal/request/brake"
	"rabbitonce/proxy/pipeline/internal/retry"
)

// A replica under the brake must not keep messages from a replica whose service works. So while the queue has a
// consumer that works (peers.go), the braked replica yields:
//
//  1. It ends its session, which returns its deliveries as an outage of the service does.
//  2. It does not consume during the brake's pause.
//  3. It then fetches one message at a time, and yields again if that message fails.
//
// Otherwise it keeps consuming, because returning the deliveries would only use up their delivery limit, and leave new
// messages without a consumer. So does an ordered queue.

// minYieldTime is the shortest pause of the brake that is worth ending a session.
const minYieldTime = 2 * time.Second

// IsYielding reports whether the replica leaves the messages to other consumers. Any goroutine may call it.
func (q *Source) IsYielding() bool { return q.yielding.Load() }

// IsUntriedStandby reports whether the replica has stood by for so long that its brake says nothing about its service.
// Only a message could release that brake, and a standby gets none. Any goroutine may call it.
func (q *Source) IsUntriedStandby() bool { return q.untried.Load() }

// yieldWatch ends a session when the replica should yield to other consumers, or should stop fetching singly.
type yieldWatch struct {
	source        *Source
	session       *Session
	began         time.Time
	fetchesSingly bool

	checking sync.Mutex // two checks can meet when the brake comes on or goes off
}

func (q *Source) newYieldWatch(s *Session) *yieldWatch {
	q.untried.Store(false)
	q.canYield.Store(q.peers.working)

	return &yieldWatch{source: q, session: s, began: time.Now(), fetchesSingly: q.IsYielding()}
}

// check does nothing while another check runs. That one may wait for the broker, and the next follows in a second.
func (w *yieldWatch) check(count queueCounter) {
	if !w.checking.TryLock() {
		return
	}
	defer w.checking.Unlock()

	q := w.source
	hasLongWaited := w.session.Deliveries.Load() == 0 && time.Since(w.began) > brake.LongestPause
	q.untried.Store(hasLongWaited && q.Loop.Guard.Verdict().HasSingleActiveConsumer())
	if q.IsUntriedStandby() {
		return
	}

	q.checkPeers(count)
	q.canYield.Store(q.peers.working)

	switch {
	case q.peers.working && q.isYieldDue():
		if !q.IsYielding() {
			q.Log.Info("the brake is on: leaving the messages to the queue's other consumers")
		}
		q.yielding.Store(true)
		w.session.Drain(retry.ErrBrakeChanged)

	case w.fetchesSingly && !q.peers.working:
		q.yielding.Store(false)
		w.session.Drain(retry.ErrBrakeChanged) // the next session has the full prefetch
	}
}

// checkPeers finds out whether there are consumers to yield to. It asks no server unless the replica could yield.
func (q *Source) checkPeers(count queueCounter) {
	if q.Loop.Limiter.Holds.Level() == brake.Off || !q.canYieldSafely() {
		q.peers = peers{}
		return
	}

	if !q.peers.isCheckDue() {
		return
	}

	ready, consumers, err := count()
	if err != nil {
		return // the next session, or this one, reports what is wrong
	}

	// A single active consumer cannot take its place back from a program that hangs.
	isFinal := q.Loop.Guard.Verdict().HasSingleActiveConsumer()
	sendsNewMessages := q.Loop.Limiter.Holds.Level() == brake.Retries

	check := peerCheck{
		ready:         ready,
		others:        consumers - q.consumersInSession(),
		hidesStandbys: q.BrokerHidesStandbys(),
		hasSession:    q.Progress.HasSession(),
		isYielding:    q.IsYielding(),
		knowsProgram:  q.Backlog.Report().OtherConsumers > 0,
		onlyToReplica: isFinal && sendsNewMessages,
	}
	q.peers.update(check, q.Member.OtherConsumers)
	q.peers.checkedAt = time.Now()
}

// countWithoutSession counts the queue's consumers as if this replica had a session.
func (q *Source) countWithoutSession(ctx context.Context) (ready, consumers int, err error) {
	// Cancelling this call could close the connection, so only the count itself ends with ctx.
	connectCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), brake.CheckInterval)
	defer cancel()

	var connection *broker.Connection
	if err := q.Keeper.WithConnection(connectCtx, func(conn *broker.Connection) { connection = conn }); err != nil {
		return 0, 0, err
	}

	ready, consumers, err = broker.CountQueueContext(ctx, connection, q.Cfg.Name)
	return ready, consumers + 1, err
}

// canYieldSafely reports whether returning the deliveries loses nothing. Under a TTL, the broker could delete a message
// whose work has begun. The attempts of a message without a claim are counted only in its delivery.
func (q *Source) canYieldSafely() bool {
	messagesExpire := q.Limits().MessageTTL != policy.Never
	sendsUnclaimed := q.Cfg.Dedup.OnMissingID == dedup.MissingForward || q.Cfg.Dedup.Mode == dedup.ModeObserve
	return !messagesExpire && !sendsUnclaimed
}

// isYieldDue reports whether the brake will have been on for RETRY_HOLD by the next check, and is in a pause.
func (q *Source) isYieldDue() bool {
	state := q.Loop.Limiter.Holds.State()
	if state.Level == brake.Off {
		return false
	}

	// A new message would pass the brake, and may use up two attempts here. Only a healthy replica is surely better.
	if q.Waits.Count() == 0 && !q.peers.hasReplica {
		return false
	}

	hasLasted := time.Since(state.Since)+brake.CheckInterval >= q.Cfg.Retry.Hold
	return hasLasted && time.Until(state.NextRetry) >= minYieldTime
}

// awaitBrake makes a replica that yields wait until the brake's pause ends, or no other consumer works. It reports
// whether the next session is to fetch one message at a time, and fails only if ctx ends.
func (q *Source) awaitBrake(ctx context.Context) (fetchSingly bool, err error) {
	for q.IsYielding() && q.peers.working {
		// Only a new session clears a pause or an outage from the status, so that session must not wait.
		pauseLeft := time.Until(q.Loop.Limiter.Holds.State().NextRetry)
		if pauseLeft <= 0 || !q.State.Status().Up {
			return true, nil
		}

		q.Loop.Limiter.Holds.Expect(0) // the status must say why this replica does not consume
		if err := backoff.Sleep(ctx, min(pauseLeft, brake.CheckInterval)); err != nil {
			return false, err
		}
		q.checkPeers(func() (ready, consumers int, err error) { return q.countWithoutSession(ctx) })
	}

	q.yielding.Store(false)
	return false, nil
}
