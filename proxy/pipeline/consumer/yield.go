package consumer

import (
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/pipeline/retry"
	"rabbitonce/proxy/wait"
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
func (w *BrakeWatch) IsYielding() bool { return w.yielding.Load() }

// IsUntriedStandby reports whether the replica has stood by for so long that its brake says nothing about its service.
// Only a message could release that brake, and a standby gets none. Any goroutine may call it.
func (w *BrakeWatch) IsUntriedStandby() bool { return w.untried.Load() }

// checkYield ends a session when the replica should yield to other consumers, or should stop fetching singly. It does
// nothing while another check runs. That one may wait for the broker, and the next follows in a second.
func (w *BrakeWatch) checkYield(s *watchedSession, count queueCounter) {
	if !s.checking.TryLock() {
		return
	}
	defer s.checking.Unlock()

	hasLongWaited := s.Deliveries.Load() == 0 && time.Since(s.began) > brake.LongestPause
	w.untried.Store(hasLongWaited && w.source.Loop.Guard.Verdict().HasSingleActiveConsumer())
	if w.IsUntriedStandby() {
		return
	}

	w.checkPeers(count)
	w.canYield.Store(w.peers.working)

	switch {
	case w.peers.working && w.isYieldDue():
		if !w.IsYielding() {
			w.source.Log.Info("the brake is on: leaving the messages to the queue's other consumers")
		}
		w.yielding.Store(true)
		s.Drain(retry.ErrBrakeChanged)

	case s.fetchesSingly && !w.peers.working:
		w.yielding.Store(false)
		s.Drain(retry.ErrBrakeChanged) // the next session has the full prefetch
	}
}

// checkPeers finds out whether there are consumers to yield to. It asks no server unless the replica could yield.
func (w *BrakeWatch) checkPeers(count queueCounter) {
	if w.brake.Level() == brake.Off || !w.canYieldSafely() {
		w.peers = peers{}
		return
	}

	if !w.peers.isCheckDue() {
		return
	}

	ready, consumers, err := count()
	if err != nil {
		return // the next session, or this one, reports what is wrong
	}

	// A single active consumer cannot take its place back from a program that hangs.
	isFinal := w.source.Loop.Guard.Verdict().HasSingleActiveConsumer()
	sendsNewMessages := w.brake.Level() == brake.Retries

	check := peerCheck{
		ready:         ready,
		others:        consumers - w.source.consumersInSession(),
		hidesStandbys: w.source.BrokerHidesStandbys(),
		hasSession:    w.source.Progress.HasSession(),
		isYielding:    w.IsYielding(),
		knowsProgram:  w.source.Backlog.Report().OtherConsumers > 0,
		onlyToReplica: isFinal && sendsNewMessages,
	}
	w.peers.update(check, w.source.Member.OtherConsumers)
	w.peers.checkedAt = time.Now()
}

// countWithoutSession counts the queue's consumers as if this replica had a session.
func (w *BrakeWatch) countWithoutSession(ctx context.Context) (ready, consumers int, err error) {
	// Cancelling this call could close the connection, so only the count itself ends with ctx.
	connectCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), brake.CheckInterval)
	defer cancel()

	var connection *broker.Connection
	if err := w.source.Keeper.WithConnection(connectCtx, func(conn *broker.Connection) { connection = conn }); err != nil {
		return 0, 0, err
	}

	ready, consumers, err = broker.CountQueueContext(ctx, connection, w.source.Cfg.Name)
	return ready, consumers + 1, err
}

// canYieldSafely reports whether returning the deliveries loses nothing. Under a TTL, the broker could delete a message
// whose work has begun. The attempts of a message without a claim are counted only in its delivery.
func (w *BrakeWatch) canYieldSafely() bool {
	messagesExpire := w.source.Limits().MessageTTL != policy.Never
	sendsUnclaimed := w.source.Cfg.Dedup.OnMissingID == dedup.MissingForward || w.source.Cfg.Dedup.Mode == dedup.ModeObserve
	return !messagesExpire && !sendsUnclaimed
}

// isYieldDue reports whether the brake will have been on for RETRY_HOLD by the next check, and is in a pause.
func (w *BrakeWatch) isYieldDue() bool {
	state := w.brake.State()
	if state.Level == brake.Off {
		return false
	}

	// A new message would pass the brake, and may use up two attempts here. Only a healthy replica is surely better.
	if w.source.Waits.Count() == 0 && !w.peers.hasReplica {
		return false
	}

	hasLasted := time.Since(state.Since)+brake.CheckInterval >= w.source.Cfg.Retry.Hold
	return hasLasted && time.Until(state.NextRetry) >= minYieldTime
}

// awaitTrial makes a replica that yields wait until the brake's pause ends, or no other consumer works. It reports
// whether the next session is to fetch one message at a time, and fails only if ctx ends.
func (w *BrakeWatch) awaitTrial(ctx context.Context) (fetchSingly bool, err error) {
	for w.IsYielding() && w.peers.working {
		// Only a new session clears a pause or an outage from the status, so that session must not wait.
		pauseLeft := time.Until(w.brake.State().NextRetry)
		if pauseLeft <= 0 || !w.source.State.Status().Up {
			return true, nil
		}

		w.brake.Expect(0) // the status must say why this replica does not consume
		if err := wait.Sleep(ctx, min(pauseLeft, brake.CheckInterval)); err != nil {
			return false, err
		}
		w.checkPeers(func() (ready, consumers int, err error) { return w.countWithoutSession(ctx) })
	}

	w.yielding.Store(false)
	return false, nil
}
