package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// TestPlainConsumerSimulation plays each schedule twice: to a plain consumer, and to rabbitonce. Every good message that
// the plain consumer finishes comfortably, rabbitonce must finish in time or keep as a dead letter of its own.
func TestPlainConsumerSimulation(t *testing.T) {
	var wanted []string
	for _, kind := range troubles {
		wanted = append(wanted, kind.compared())
	}

	runSchedules(t, drawComparison, max(featureSchedules(), 5*len(troubles)), wanted...)
}

// trouble is what goes wrong in a comparison.
type trouble string

const (
	invalidRun        trouble = "a run of invalid messages"
	missingIDs        trouble = "a run of missing IDs"
	brokenConnections trouble = "a run of broken connections"
	brokenRelease     trouble = "a broken release"
	outage            trouble = "an outage"
	restartInARun     trouble = "a restart during a run of invalid messages"
)

var troubles = []trouble{invalidRun, missingIDs, brokenConnections, brokenRelease, outage, restartInARun}

func (t trouble) compared() string { return "messages compared under " + string(t) }

// mode is how rabbitonce is set up. Apart from it, all settings have their defaults.
type mode string

const (
	withDefaults mode = ""
	withRetry    mode = world.RetryUnknown
	withOrdering mode = byCustomer
	withBatches  mode = "FORWARD_BATCH=10"
	observing    mode = "DEDUP_MODE=observe"
)

// settings adds retry to the last three modes, of which ORDERING and batches refuse the default.
func (m mode) settings() []string {
	switch m {
	case withDefaults:
		return nil
	case withRetry:
		return []string{world.RetryUnknown}
	default:
		return []string{string(m), world.RetryUnknown}
	}
}

// limitSource says how the queue gets its limits.
type limitSource string

const (
	byArguments    limitSource = "arguments"
	byPolicy       limitSource = "a policy"
	byUnreadPolicy limitSource = "a policy that rabbitonce cannot read"
)

// noPriority stands for a message without that property.
const noPriority = -1

// startTime is when the consumers start. What is published before it is a backlog.
const startTime = time.Second

// comparison is the part of a schedule that both kinds of consumer go through.
type comparison struct {
	queue    teamQueue
	mode     mode
	messages []plannedMessage // by time

	trouble trouble
	bad     int  // the length of a run
	flaw    flaw // of a run or a broken release

	from, until time.Duration // of a broken release or an outage
	restartAt   time.Duration // 0: never
}

// teamQueue is a queue as a team has declared it, with the habits of its publishers. Each zero value stands for none.
type teamQueue struct {
	version string // of the broker
	kind    string
	source  limitSource

	ttl        time.Duration
	maxLength  int
	overflow   string
	hasDLX     bool
	expiration time.Duration
	priorities []int // each message draws one
}

// lifetime returns how long a message may wait, or 0 if for ever.
func (q *teamQueue) lifetime() time.Duration { return cmp.Or(q.ttl, q.expiration) }

// plannedMessage is a message of a class that [day.newMessage] knows.
type plannedMessage struct {
	at       time.Duration
	class    string
	priority int
}

// drawComparison makes the schedule of a seed. Seeds in a row have each kind of trouble in turn.
func drawComparison(seed uint64) *schedule {
	r := rand.New(rand.NewPCG(seed, 0x91a1))

	c := &comparison{
		mode:    pick(r, withDefaults, withDefaults, withRetry, withOrdering, withBatches, observing),
		trouble: troubles[seed%uint64(len(troubles))],
	}
	c.drawQueue(r)
	c.drawTrouble(r)
	slices.SortStableFunc(c.messages, func(a, b plannedMessage) int { return cmp.Compare(a.at, b.at) })

	s := &schedule{seed: seed, replicas: pick(r, 1, 1, 2), comparison: c}
	s.environ = c.mode.settings()
	if c.queue.source == byPolicy {
		s.set("RABBITMQ_MANAGEMENT_URL", "http://"+world.ManagementAddress)
	}
	return s
}

func (c *comparison) drawQueue(r *rand.Rand) {
	q := &c.queue
	q.version = pick(r, "4.3.6", "4.3.6", "4.3.6", "3.10.8")
	q.kind = pick(r, "quorum", "quorum", "quorum", "classic")
	q.hasDLX = r.IntN(2) == 0

	q.source = pick(r, byArguments, byArguments, byArguments, byPolicy)
	if r.IntN(20) == 0 {
		q.source = byUnreadPolicy
	}

	lifetime := pick(r, 2*time.Minute, 2*time.Minute, 5*time.Minute, 5*time.Minute, 10*time.Minute, time.Hour, 24*time.Hour)
	switch r.IntN(5) {
	case 0, 1:
		q.ttl = lifetime
	case 2:
		q.expiration = lifetime
	}

	if r.IntN(3) == 0 {
		q.maxLength = pick(r, 20, 100, 100, 300, 1200, 10_000)
		q.overflow = pick(r, "drop-head", "reject-publish")
	}

	q.priorities = pick(r, []int{noPriority}, []int{0}, []int{noPriority, 0, 3, 9})
	if c.mode == withOrdering { // which needs one priority for all
		q.priorities = q.priorities[:1]
	}
}

// drawTrouble plans the messages too. The trouble meets the consumers either at their start, or after some successes.
func (c *comparison) drawTrouble(r *rand.Rand) {
	var begins time.Duration
	if r.IntN(2) == 0 {
		c.plan(r, "warm", 6, 2*startTime, 0)
		begins = 10 * time.Second
	}

	if c.trouble == brokenRelease || c.trouble == outage {
		c.drawSpan(r, begins)
	} else {
		c.drawRun(r, begins)
	}
}

// drawSpan plans a time in which no message succeeds. Good messages arrive during it, and for a while after it.
func (c *comparison) drawSpan(r *rand.Rand, begins time.Duration) {
	span := between(r, 10*time.Second, pick(r, time.Minute, time.Minute, 4*time.Minute))
	c.from = begins
	c.until = begins + span

	if c.trouble == brokenRelease {
		c.flaw = pick(r, "500", "422", breaks)
		c.restartAt = pick(r, 0, c.until) // the repair may come with a rollout
	}

	count := pick(r, 10, 30, 60)
	c.plan(r, "good", count, begins, (span+30*time.Second)/time.Duration(count))
}

// drawRun plans bad messages, and good ones behind them.
func (c *comparison) drawRun(r *rand.Rand, begins time.Duration) {
	c.bad = pick(r, 3, 7, 30, 30, 40, 100)
	c.flaw = "422"

	switch c.trouble {
	case missingIDs:
		c.flaw = lacksID
	case brokenConnections: // a plain consumer does not get past a prefetch of these
		c.bad = pick(r, 3, 7, 12, 30)
		c.flaw = breaks
	case restartInARun:
		c.restartAt = begins + between(r, 5*time.Second, 90*time.Second)
	}
	c.plan(r, "bad", c.bad, begins, 0)

	good := pick(r, traffic{count: 20}, traffic{count: 20, gap: time.Second}, traffic{count: 8, gap: 10 * time.Second})
	canOverflow := c.queue.maxLength > 0 && c.queue.maxLength < 2000
	if canOverflow && r.IntN(c.queue.maxLength) < 100 { // the longer ones are costly
		good = traffic{count: c.queue.maxLength + 50, gap: 50 * time.Millisecond}
	}
	c.plan(r, "good", good.count, begins, good.gap)
}

func (c *comparison) plan(r *rand.Rand, class string, count int, from, gap time.Duration) {
	for i := range count {
		at := from + time.Duration(i)*gap
		c.messages = append(c.messages, plannedMessage{at: at, class: class, priority: pick(r, c.queue.priorities...)})
	}
}

// lastEvent returns when the last thing happens that the schedule plans.
func (c *comparison) lastEvent() time.Duration {
	lastMessage := c.messages[len(c.messages)-1]
	return max(startTime, lastMessage.at, c.until, c.restartAt)
}

func (c *comparison) String() string {
	return fmt.Sprintf("%s: %d bad of %d, flaw %q, first at %v, from %v until %v, restart at %v; %s; queue %+v",
		c.trouble, c.bad, len(c.messages), c.flaw, c.messages[0].at, c.from, c.until, c.restartAt, c.mode.settings(), c.queue)
}
