package delivery

import (
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/internal/request/search"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
)

// A search cannot see a request that is still running. A slow request is likely to go on, for example because it waits
// for a lock, whoever has ended it and however. So its record stays waiting beyond the request's deadline, which holds
// back every copy of the message, in replicas of any version.
//
// The message that made the request still searches at the deadline, without a claim. That early search can only end it
// as done.
const (
	// A request is slow if it has run for slowRequest, or into its timeout.
	slowRequest = 10 * time.Second

	// The record then waits extraTimeouts times FORWARD_TIMEOUT past the deadline, at most maxExtraWait.
	extraTimeouts = 3
	maxExtraWait  = 3 * time.Minute
)

// extendIfSlow returns how long the record must wait after a request. ordinary is the wait that its outcome calls for.
// If the record waits longer, the message is set to search after the ordinary wait.
func (r *Recorder) extendIfSlow(result forward.Result, ordinary time.Duration) time.Duration {
	a := r.attempt
	cfg := &a.deliverer.Cfg.Forward

	wasSlow := a.Sender.took >= slowRequest || errors.Is(result.Err, forward.ErrTimeout)
	if !cfg.Searches() || result.Outcome != forward.Unknown || !wasSlow {
		return ordinary
	}

	extended := a.Claim.Lease.DeadlineLeft() + retry.ClockSlack + min(extraTimeouts*cfg.Timeout, maxExtraWait)
	if extended <= ordinary {
		return ordinary
	}

	a.Message.SetEarlySearch(time.Now().Add(ordinary))
	return extended
}

// awaitsEarlySearch reports whether the claim has found the extended wait, and the message has yet to search during it.
func (l *lookup) awaitsEarlySearch() bool {
	a := l.attempt
	isWaiting := a.Claim.Verdict == dedup.Waiting && a.Claim.Record.EverUnknown
	return isWaiting && !a.Message.EarlySearch().IsZero() && a.deliverer.Cfg.Forward.Searches()
}

// searchEarly ends the message as done if its search is due and finds the work. Otherwise the message waits on.
func (l *lookup) searchEarly() message.Next {
	a := l.attempt
	m := a.Message
	recordDue := time.Now().Add(a.Claim.Wait)

	if untilSearch := time.Until(m.EarlySearch()); untilSearch > 0 { // a wait queue has returned the message early
		return message.Wait(min(untilSearch, a.Claim.Wait))
	}
	if err := a.slot.Admit(a.DrainCtx); err != nil {
		return a.deliverer.Waits.AfterSlotError(a.DrainCtx, m, err)
	}

	a.ownSlot.BeginSearch()
	question := Question{Message: m, Record: a.Claim.Record, Requests: a.Claim.Record.Attempts}
	finding, err := l.resolve(a.DrainCtx, question)
	a.releaseSlots()

	if finding == forward.FoundDone {
		a.deliverer.logFoundDone(m)
		return message.Succeed(message.NoStatus)
	}
	if postponed, ok := errors.AsType[search.Postponed](err); ok {
		return l.waitForRoom(postponed.Delay)
	}

	m.SetEarlySearch(time.Time{})
	if untilDue := time.Until(recordDue); untilDue > 0 {
		return message.Wait(untilDue)
	}
	return message.Again()
}
