package retry

import (
	"cmp"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/internal/message"
)

const (
	// ForeignKeyDelay applies when a message's key in the store holds another program's data.
	ForeignKeyDelay = 30 * time.Second
	// ClockSlack allows for the store's deadline being later than ours. A claim that still comes too early waits for the rest.
	ClockSlack = 5 * time.Millisecond
)

// Delay is the wait that an outcome calls for: a step of RETRY_BACKOFF, or the service's Retry-After.
type Delay struct {
	Class     dedup.WaitClass
	Nominal   time.Duration
	Requested bool // by the service
}

// Jittered shortens a step of RETRY_BACKOFF by up to a fifth, so that the message is due when it returns from that step's wait
// queue. A Retry-After is only ever lengthened.
func (d Delay) Jittered() time.Duration {
	if d.Requested {
		return d.Nominal + backoff.Shortened(d.Nominal/5)
	}
	return backoff.Shortened(d.Nominal)
}

// AfterAttempt is the wait after a claimed request. After an unknown outcome, such as a timeout, the service may be working until
// the request's deadline, so the wait outlasts that.
func (d Delay) AfterAttempt(lease *dedup.Lease) message.Next {
	next := message.Next{Kind: message.KindWait, Delay: d.Jittered(), Nominal: d.Nominal}
	if d.Class == dedup.WaitUnknown {
		next.Delay = max(next.Delay, lease.DeadlineLeft()+ClockSlack+backoff.Spread(d.Nominal))
		next.Nominal = max(next.Nominal, next.Delay)
	}
	return next
}

// AfterUnclaimed is AfterAttempt without a claim. The message stays in this process, which has the only count of its attempts.
// After an unknown outcome it never leaves, because another replica's clock could start the retry beside the request.
func (d Delay) AfterUnclaimed(deadline time.Time) message.Next {
	if d.Class == dedup.WaitUnknown {
		return message.WaitHere(max(d.Jittered(), time.Until(deadline)))
	}
	return UntilUnclaimedIsDue(d.Jittered())
}

// UntilUnclaimedIsDue waits in this process, unless so many messages do that the queue would stall.
func UntilUnclaimedIsDue(delay time.Duration) message.Next {
	return message.Next{Kind: message.KindWait, Delay: delay, Movable: delay >= minEvictableWait}
}

// AfterLookup counts an inconclusive lookup, and is the wait before the next.
func AfterLookup(cfg *config.Queue, m *message.Message) message.Next {
	m.Lookups++
	step := cfg.Retry.Backoff.Step(m.Lookups)
	return message.Next{Kind: message.KindWait, Delay: backoff.Jitter(step), Nominal: step}
}

// AsDuplicate is the wait of a duplicate. A waiting record states the time, so that no duplicate skips the backoff. A busy record
// is polled for RETRY_HOLD, and then left until its claim ends. Under ORDERING polling continues, because successors are blocked.
func AsDuplicate(cfg *config.Queue, m *message.Message, claim dedup.Claim) message.Next {
	if claim.Verdict != dedup.Waiting {
		m.BusySince = cmp.Or(m.BusySince, time.Now())
		if cfg.Ordering.Enabled() || time.Since(m.BusySince) <= cfg.Retry.Hold {
			return message.Wait(m.Polls.Next())
		}
	}
	return message.Wait(claim.Wait)
}
