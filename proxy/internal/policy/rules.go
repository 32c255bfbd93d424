package policy

import (
	"encoding/json"
	"math"
	"time"

	"rabbitonce/proxy/broker"
)

// The keys of a policy that concern the process. The argument of the same meaning has the prefix "x-".
const (
	keyTTL             = "message-ttl"
	keyExpires         = "expires"
	keyMaxLength       = "max-length"
	keyMaxBytes        = "max-length-bytes"
	keyOverflow        = "overflow"
	keyDeliveryLimit   = "delivery-limit"
	keyExchange        = "dead-letter-exchange"
	keyRoutingKey      = "dead-letter-routing-key"
	keyStrategy        = "dead-letter-strategy"
	keyDelayedRetry    = "delayed-retry-type"
	keyConsumerTimeout = "consumer-timeout"
)

// keyAlternate is both a key of a policy and an argument of an exchange.
const keyAlternate = "alternate-exchange"

const (
	// defaultDeliveryLimit applies to quorum queues since RabbitMQ 4.0.
	defaultDeliveryLimit = 20
	// harmlessDeliveryLimit counts as none. It stands in for -1, which RabbitMQ 3 does not have.
	harmlessDeliveryLimit = 1_000_000
	// freeNacks is the version from which a nack does not count towards the delivery limit.
	freeNacks = 403
)

// Declared is how a queue was declared.
type Declared struct {
	Name               string
	Type               string // "" if unknown
	broker.Declaration        // without Arguments if unknown
	TargetMissing      bool   // ProbeTarget has answered No
}

// rules are what is in force on a queue if one particular policy and operator policy apply to it.
type rules struct {
	Declared
	version          int     // the broker's VersionNumber; 0 if unknown
	policy, operator *Policy // nil: none
}

// setting is the value of a key, and where it comes from.
type setting struct {
	key    string
	number int64
	text   string
	from   *Policy // nil: the queue's argument, or the broker's default
}

// numbers returns the values that the argument and both policies give a key.
func (r rules) numbers(key string) (all []setting) {
	if n, ok := toNumber(r.Arguments["x-"+key]); ok {
		all = append(all, setting{key: key, number: n})
	}
	for _, p := range []*Policy{r.policy, r.operator} {
		if p.has(key) {
			if n, ok := toNumber(p.Definition[key]); ok {
				all = append(all, setting{key: key, number: n, from: p})
			}
		}
	}
	return all
}

func toNumber(value any) (int64, bool) {
	switch v := value.(type) {
	case int64:
		return v, true
	case json.Number:
		n, err := v.Int64()
		return n, err == nil
	}
	return 0, false
}

// lowest returns the number in force: the broker takes the smallest that is not negative.
func (r rules) lowest(key string) (least setting, ok bool) {
	for _, s := range r.numbers(key) {
		if s.number >= 0 && (!ok || s.number < least.number) {
			least, ok = s, true
		}
	}
	return least, ok
}

// word returns the text in force. The argument wins, except for the keys that a quorum queue takes from a policy first
// (policy_has_precedence in rabbit_quorum_queue.erl).
func (r rules) word(key string) (s setting, ok bool) {
	s.key = key
	if s.text, ok = r.Arguments["x-"+key].(string); ok && (r.Type != broker.TypeQuorum || key != keyOverflow && key != keyDelayedRetry) {
		return s, true
	}
	for _, p := range []*Policy{r.operator, r.policy} {
		if p.has(key) {
			s.text, _ = p.Definition[key].(string)
			s.from = p
			return s, true
		}
	}
	return s, ok
}

// deliveryLimit returns how many returns a message survives.
func (r rules) deliveryLimit() (s setting, ok bool) {
	all := r.numbers(keyDeliveryLimit)
	switch {
	case r.Type != broker.TypeQuorum:
		return s, false
	case len(all) == 0:
		return setting{key: keyDeliveryLimit, number: defaultDeliveryLimit}, r.version >= 400
	case all[0].number < 0 && r.version > 0 && r.version < 400: // drops a message at its first return
		return setting{key: keyDeliveryLimit, from: all[0].from}, true
	}
	s, ok = r.lowest(keyDeliveryLimit)
	return s, ok && s.number < harmlessDeliveryLimit
}

// dropsOldest returns the length limits at which the queue deletes its oldest message.
func (r rules) dropsOldest() []setting {
	if r.refusesWhenFull() {
		return nil
	}
	return r.lengthLimits()
}

func (r rules) lengthLimits() (limits []setting) {
	for _, key := range []string{keyMaxLength, keyMaxBytes} {
		if s, ok := r.lowest(key); ok {
			limits = append(limits, s)
		}
	}
	return limits
}

// refusesWhenFull allows for quorum queues, which take reject-publish-dlx for drop-head.
func (r rules) refusesWhenFull() bool {
	overflow, _ := r.word(keyOverflow)
	return overflow.text == "reject-publish" || overflow.text == "reject-publish-dlx" && r.Type != broker.TypeQuorum
}

// deadLettersAtLeastOnce reports whether the queue keeps a dead letter until its destination has confirmed it.
func (r rules) deadLettersAtLeastOnce() bool {
	strategy, _ := r.word(keyStrategy)
	return r.Type == broker.TypeQuorum && strategy.text == "at-least-once" && r.refusesWhenFull()
}

// Target is where a queue sends its dead letters.
type Target struct {
	Exchange string
	Key      string // replaces a message's routing key, if HasKey
	HasKey   bool
}

func (t Target) keyFor(delivered string) string {
	if t.HasKey {
		return t.Key
	}
	return delivered
}

func (r rules) deadLetterTarget() (Target, bool) {
	exchange, ok := r.word(keyExchange)
	key, hasKey := r.word(keyRoutingKey)
	return Target{Exchange: exchange.text, Key: key.text, HasKey: hasKey}, ok
}

// duration reads a number of milliseconds.
func (s setting) duration() time.Duration {
	return time.Duration(min(s.number, int64(math.MaxInt64/time.Millisecond)-1)) * time.Millisecond
}
