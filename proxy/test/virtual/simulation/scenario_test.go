package simulation

import (
	"fmt"
	"strings"
	"time"

	"pgregory.net/rapid"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/world"
)

// scenario is a broker with policies, the settings of one replica, and what happens to them.
type scenario struct {
	version    string
	source     string // classic, quorum, or declared: by the replica
	dead       string // classic, quorum, or declared: by the replica
	ordered    bool
	rejects    bool // DEADLETTER_MODE=reject
	management bool // RABBITMQ_MANAGEMENT_URL is set
	policies   []fakebroker.Policy
	late       bool // the policies are set after the start
	steps      []step
}

// step is something that happens, several times in a row.
type step struct {
	kind   stepKind
	span   time.Duration
	times  int
	before []fate        // of the messages that are published just before it
	gap    time.Duration // until it begins; 0: until each has had two attempts
	during []fate        // of those that are published just after it has first begun
}

type stepKind string

const (
	stepIdle       stepKind = "idle"
	stepListing    stepKind = "listing"
	stepPause      stepKind = "pause"
	stepPauseAll   stepKind = "pause of all replicas"
	stepService    stepKind = "service outage"
	stepStore      stepKind = "store outage"
	stepManagement stepKind = "management outage"
	stepBroker     stepKind = "broker outage"
	stepRestart    stepKind = "restart"
	stepCrash      stepKind = "crash"
)

// fate is what the service answers to a message.
type fate string

const (
	fateDone     fate = "done"
	fateRejected fate = "rejected"
	fateRetried  fate = "retried"  // fails once
	fateFailing  fate = "failing"  // fails always
	fateDeferred fate = "deferred" // until the last step is over
	fateBurst    fate = "burst"    // stands for burstSize rejected ones
)

// burstSize is more acks than a channel passes on at once.
const burstSize = 70

// longBackoff follows the second attempt, and is spent in a wait queue.
const longBackoff = 30 * time.Second

// The patterns of policies: which of the replica's queues they hit.
const (
	onSource = `^orders$`
	onWait   = `^orders\.wait\.`
	onDead   = `^orders\.dead$`
	onAll    = `^orders`
)

// The dead-letter exchanges that a policy can name. The bound one leads to a queue that no pattern matches.
const (
	boundExchange   = "bound"
	unboundExchange = "unbound"
	parkedQueue     = "parked"
)

type definition = map[string]any

func oneOf[T any](t *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(t, label)
}

func drawScenario(t *rapid.T) *scenario {
	s := &scenario{
		version: oneOf(t, "version", "4.3.6", "3.10.8", "4.0.5"),
		source:  oneOf(t, "source", "quorum", "declared", "classic"),
		dead:    oneOf(t, "dead", "declared", "quorum", "classic"),
		ordered: rapid.Bool().Draw(t, "ordered"), management: oneOf(t, "management", true, true, true, false),
	}
	if s.management {
		s.drawPolicies(t)
	} else if limit := oneOf(t, "limit", 2, 3, 5, 0); limit > 0 { // the only policy that is assumed unseen
		s.addPolicy(oneOf(t, "pattern", onAll, onSource, onDead, onWait), definition{"delivery-limit": limit})
	}
	s.steps = rapid.SliceOfN(rapid.Custom(drawStep), 1, 5).Draw(t, "steps")
	return s
}

// drawPolicies draws a dangerous value, on any of the queues.
func (s *scenario) drawPolicies(t *rapid.T) {
	keys := []string{"delivery-limit", "delivery-limit", "expires", "expires", "message-ttl", "max-length", "max-length-bytes", "overflow", "dead-letter-exchange", ""}
	if s.version >= "4.0" {
		keys = append(keys, "consumer-timeout")
	}
	if s.version >= "4.3" {
		keys = append(keys, "delayed-retry-type")
	}
	key, d := rapid.Permutation(keys).Draw(t, "keys")[0], definition{} // unlike oneOf, it favours none
	pattern := oneOf(t, "pattern", onAll, onSource, onDead, onWait)
	switch key {
	case "delivery-limit":
		d[key] = oneOf(t, key, 2, 3, 5)
		if oneOf(t, "expires too", false, false, true) { // the refresh must not use up the limit
			d["expires"] = 90_000
		}
	case "expires":
		d[key] = oneOf(t, key, 20_000, 90_000, 1_200_000)
	case "message-ttl":
		d[key] = oneOf(t, key, 2000, 60_000)
	case "max-length", "max-length-bytes":
		d[key] = oneOf(t, key, 1, 3) * map[string]int{"max-length": 1, "max-length-bytes": 30}[key]
		if overflow := oneOf(t, "overflow", "", "drop-head", "reject-publish"); overflow != "" {
			d["overflow"] = overflow
		}
	case "overflow": // a wait queue loses what a full source queue refuses
		pattern, d[key] = onWait, "drop-head"
		s.addPolicy(onSource, definition{"max-length": 1, "overflow": "reject-publish"})
	case "consumer-timeout":
		d[key], d["delivery-limit"] = 60_000, 5
	case "dead-letter-exchange":
		pattern = oneOf(t, "pattern", onAll, onSource)
	case "delayed-retry-type":
		d[key], d["delayed-retry-min"] = "all", 5000
	}
	if key == "dead-letter-exchange" || oneOf(t, "exchange too", false, false, true) {
		d["dead-letter-exchange"] = oneOf(t, "exchange", unboundExchange, boundExchange)
	}
	if len(d) > 0 {
		s.addPolicy(pattern, d)
	}
	if len(d) == 1 && key != "" && key != "overflow" && key != "dead-letter-exchange" {
		s.policies[0].Operator = rapid.Bool().Draw(t, "operator")
	}
	s.rejects = (key == "" || d["dead-letter-exchange"] != nil) && rapid.Bool().Draw(t, "rejects")
	s.late = oneOf(t, "late", false, false, true)
}

func (s *scenario) addPolicy(pattern string, d definition) {
	s.policies = append(s.policies, fakebroker.Policy{Name: fmt.Sprint("policy-", len(s.policies)), Pattern: pattern, Definition: d})
}

func drawStep(t *rapid.T) step {
	fates := rapid.SliceOfN(rapid.SampledFrom([]fate{fateRejected, fateDeferred, fateRetried, fateFailing, fateDone}), 0, 4)
	kinds := []stepKind{stepIdle, stepListing, stepPause, stepPauseAll, stepService, stepStore, stepManagement, stepBroker, stepRestart, stepCrash}
	st := step{kind: rapid.Permutation(kinds).Draw(t, "kinds")[0], before: fates.Draw(t, "before"), times: oneOf(t, "times", 1, 7, 2)}
	switch st.kind {
	case stepListing:
		st.times *= 4
		if rapid.Bool().Draw(t, "burst") {
			st.before = append(st.before, fateBurst)
		}
	case stepIdle:
		st.span, st.times = oneOf(t, "span", time.Minute, 12*time.Minute, 2*time.Hour), 1
	default:
		st.span, st.during = oneOf(t, "span", 10*time.Second, 100*time.Second), fates.Draw(t, "during")
		st.gap = oneOf(t, "gap", 0, 500*time.Millisecond, 5*time.Millisecond) // in a wait queue, in a backoff, in flight
		if st.times == 1 && oneOf(t, "long", false, false, true) {
			st.span = 35 * time.Minute // over the consumer timeout
		}
	}
	return st
}

func (s *scenario) environ() []string {
	environ := []string{
		"RETRY_BACKOFF=1s," + longBackoff.String(), "RETRY_MAX_ATTEMPTS=3", "FORWARD_BRAKE_AFTER=0", "FORWARD_TIMEOUT=10s", "DEDUP_LEASE=10s",
	}
	environ = append(environ, world.RetryUnknown) // only a repeat lets every message that a crash cuts off end as its fate says

	for setting, on := range map[string]bool{
		"RABBITMQ_DECLARE=true": s.source == "declared", "ORDERING=queue": s.ordered, "DEADLETTER_MODE=reject": s.rejects,
		"RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress: s.management,
	} {
		if on {
			environ = append(environ, setting)
		}
	}
	return environ
}

func (s *scenario) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "RabbitMQ %s, source queue %s, dead-letter queue %s, ordered %t, reject mode %t, management API %t\n",
		s.version, s.source, s.dead, s.ordered, s.rejects, s.management)
	for _, p := range s.policies {
		fmt.Fprintf(&text, "  policy on %s: %v, operator's %t, set late %t\n", p.Pattern, p.Definition, p.Operator, s.late)
	}
	for _, st := range s.steps {
		fmt.Fprintf(&text, "  publish %v, gap %v, %d x %s of %v, publishing %v\n", st.before, st.gap, st.times, st.kind, st.span, st.during)
	}
	return text.String()
}
