package simulation

import (
	"net/http"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/publish"
)

// The ways in which rabbitonce may do worse than a plain consumer.
const (
	limitIsUnread     exception = "lost: the limit is in a policy that rabbitonce has not read (brake.md#queues-that-drop-messages)"
	clockWasReset     exception = "lost: a restart or a success began the brake's time anew (brake.md#queues-that-drop-messages)"
	keysBlockQueue    exception = "lost: ordered retries block the queue (ordering.md#limits)"
	fillsInAMoment    exception = "lost: the queue fills while the first dead letters wait for their queue (policies.md#length-limits)"
	relyOnEachOther   exception = "lost: the full queue refuses while braked replicas still rely on each other (policies.md#length-limits)"
	noRoomForPrefetch exception = "lost: in an outage, the queue has no room for what a plain consumer prefetches (policies.md#length-limits)"
	cannotPassOver    exception = "late: the brake cannot pass over bad messages in this mode (waiting.md#longer-waits-under-the-brake)"
	outrankedByBad    exception = "late: bad messages have a higher priority (waiting.md#longer-waits-under-the-brake)"
	passedOverInARun  exception = "late: it lies inside the run, and is passed over with it (waiting.md#longer-waits-under-the-brake)"
)

// lagOfReplicaList is how long a replica can still look healthy to the others after its brake has come on.
const lagOfReplicaList = 5 * time.Second

// loss is how the broker has lost a message.
type loss string

const (
	expired     loss = "expired"
	pushedOut   loss = "pushed out"
	keptOut     loss = "refused"
	unexplained loss = "unexplained"
)

// lossOf returns how and when a message was lost.
func (c *contest) lossOf(m *comparedMessage) (loss, time.Duration) {
	if m.refused {
		return keptOut, m.at
	}

	byCause := map[any]loss{"message-ttl": expired, "expired": expired, "max-length": pushedOut, "maxlen": pushedOut}

	for _, drop := range c.Broker.Drops() {
		if cause, known := byCause[drop.Cause]; known && string(drop.Body) == m.name {
			return cause, drop.At.Sub(c.Began)
		}
	}

	for _, dropped := range c.Broker.Messages(droppedQueue) {
		death := dropped.Headers["x-death"].([]any)[0].(amqp.Table)
		if cause, known := byCause[death["reason"]]; known && string(dropped.Body) == m.name {
			return cause, death["time"].(time.Time).Sub(c.Began)
		}
	}
	return unexplained, m.lostAt
}

func (c *contest) excuseLoss(m *comparedMessage) exception {
	plan := c.plan
	cause, at := c.lossOf(m)

	isByExpiration := cause == expired && plan.queue.expiration > 0

	// A broken release blocks every key. A run blocks only its own, unless it fills the prefetch.
	hasRetries := plan.flaw == breaks || plan.flaw == "500"
	retriesBlockAll := hasRetries && (plan.trouble == brokenRelease || plan.bad >= defaultPrefetch)

	switch {
	case cause == unexplained:
		return noException
	case plan.queue.source == byUnreadPolicy && !isByExpiration:
		return limitIsUnread
	case plan.mode == withOrdering && retriesBlockAll:
		return keysBlockQueue
	case cause != expired && c.isWhileFirstDeadLettersWait(at):
		return fillsInAMoment
	case cause == keptOut && len(c.replicas) > 1 && c.isWhileFirstDeadLettersWait(at-lagOfReplicaList):
		return relyOnEachOther
	case cause != expired && plan.trouble == outage && plan.queue.maxLength/2 < len(c.replicas)*defaultPrefetch:
		return noRoomForPrefetch
	case cause == expired && c.wasClockResetBefore(at):
		return clockWasReset
	default:
		return noException
	}
}

// isWhileFirstDeadLettersWait reports whether, at this time, a run's dead letters may fill the prefetch because the
// replicas have only just declared the dead-letter queue.
func (c *contest) isWhileFirstDeadLettersWait(at time.Duration) bool {
	plan := c.plan
	if plan.bad < defaultPrefetch || plan.flaw == breaks {
		return false
	}

	const timeToCatchUp = 200 * time.Millisecond
	firstBad := slices.IndexFunc(plan.messages, func(m plannedMessage) bool { return m.class == "bad" })
	begin := max(startTime, plan.messages[firstBad].at)
	return at < begin+publish.SettlingTime+timeToCatchUp
}

// wasClockResetBefore reports whether the brake began anew too late to let go before an expiry at this time.
func (c *contest) wasClockResetBefore(expiry time.Duration) bool {
	const timeToBrake = 10 * time.Second // for new replicas to start, and for failures to turn the brake on

	resets := []time.Duration{c.plan.restartAt}
	for _, request := range c.Requests() {
		if request.Status == http.StatusNoContent {
			resets = append(resets, request.At.Sub(c.Began))
		}
	}

	earliest := expiry - c.plan.queue.lifetime()/2 - timeToBrake
	return slices.ContainsFunc(resets, func(at time.Duration) bool { return at > earliest && at < expiry })
}

func (c *contest) excuseWait(m *comparedMessage) exception {
	plan := c.plan
	if plan.bad == 0 {
		return noException
	}

	var badAbove, badBelow bool
	for _, other := range plan.messages {
		if other.class == "bad" {
			badAbove = badAbove || plan.queue.rank(other.priority) > plan.queue.rank(m.priority)
			badBelow = badBelow || plan.queue.rank(other.priority) < plan.queue.rank(m.priority)
		}
	}

	switch {
	case plan.mode != withDefaults && plan.mode != withRetry:
		return cannotPassOver
	case badAbove:
		return outrankedByBad
	case badBelow:
		return passedOverInARun
	default:
		return noException
	}
}

// rank orders the messages of a queue. Only a quorum queue of 4.3 has priorities without asking for them.
func (q *teamQueue) rank(priority int) int {
	const ofNoPriority = 4

	switch {
	case q.kind != "quorum" || q.version != "4.3.6":
		return 0
	case priority == noPriority:
		return ofNoPriority
	default:
		return priority
	}
}
