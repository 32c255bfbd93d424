package policy

import (
	"math"
	"time"

	"rabbitonce/proxy/broker"
)

// The values of Limits that are not in force.
const (
	Never   = time.Duration(math.MaxInt64)
	NoLimit = int64(math.MaxInt64)
)

// Limits are the values in force on one queue. If it is uncertain which policy applies, they are the worst possible.
type Limits struct {
	Checked bool // policies were read; otherwise any limit may be lower
	guessed bool // a pattern could not be evaluated, so any limit may be higher

	MessageTTL, Expires, ConsumerTimeout time.Duration
	Returns                              int64 // the delivery limit
	MaxLength, MaxBytes                  int64 // above these, the queue drops its oldest message
	DeadLetters                          bool  // Verdict.KeepsExpired, for the queue's name as routing key
}

func limitsOf(r *Reading, possible []rules, guessed bool) Limits {
	l := Limits{
		Checked: r != nil, guessed: guessed, MessageTTL: Never, Expires: Never, ConsumerTimeout: Never,
		Returns: NoLimit, MaxLength: NoLimit, MaxBytes: NoLimit, DeadLetters: true,
	}
	for _, one := range possible {
		for key, limit := range map[string]*time.Duration{keyTTL: &l.MessageTTL, keyExpires: &l.Expires, keyConsumerTimeout: &l.ConsumerTimeout} {
			if s, ok := one.lowest(key); ok {
				*limit = min(*limit, s.duration())
			}
		}
		if s, ok := one.deliveryLimit(); ok {
			l.Returns = min(l.Returns, s.number)
		}
		for _, s := range one.dropsOldest() {
			if s.key == keyMaxLength {
				l.MaxLength = min(l.MaxLength, s.number)
			} else {
				l.MaxBytes = min(l.MaxBytes, s.number)
			}
		}
		l.DeadLetters = l.DeadLetters && r.routeOf(one, one.Name).mayStay
	}
	return l
}

// CanExpire reports whether the queue may be deleted when it has no consumer.
func (l Limits) CanExpire() bool { return !l.Checked || l.Expires != Never }

// Unlimited reports whether the queue is known to have no delivery limit.
func (l Limits) Unlimited() bool { return l.Checked && l.Returns == NoLimit }

// ReturnsLimit is broker.ReturnsLimit, or the queue's delivery limit if that is lower.
func (l Limits) ReturnsLimit() int64 { return min(broker.ReturnsLimit, l.Returns) }

// Refresh is a way to restart the expiry of a quorum queue. Only a consumer does that (rabbitmq-server, issue 5894).
type Refresh uint8

// The ways.
const (
	RefreshWithoutCredit Refresh = iota // a consumer that receives nothing
	RefreshByNack                       // a consumer that returns what it receives, which does not count
	RefreshIfEmpty                      // every return would count towards a delivery limit
)

// Refresh returns the way that adds no counted return on this version of the broker.
func (l Limits) Refresh(version int) Refresh {
	switch {
	case version >= 300 && version < 400:
		return RefreshWithoutCredit
	case version >= freeNacks, l.Unlimited():
		return RefreshByNack
	}
	return RefreshIfEmpty
}
