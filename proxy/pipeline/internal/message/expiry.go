package message

import (
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/policy"
)

// Expiry says whether a delivery may be returned. The broker deletes one that returns after its expiration
// (https://www.rabbitmq.com/docs/ttl), and does not tell how much of that time is left.
type Expiry uint8

// The states of expiry.
const (
	ExpiryNone    Expiry = iota
	ExpiryAllowed        // the service has not seen it, so it may expire as its publisher intended
	ExpiryBegun          // the work has begun, and must end as done or as a dead letter
)

// ExpiryOf must precede Restore: the broker does not act on the expiration that a copy has in a header.
func ExpiryOf(d *broker.Delivery, queueTTL time.Duration) Expiry {
	if d.Expiration == "" && queueTTL == policy.Never {
		return ExpiryNone
	}
	return ExpiryAllowed
}

// MarkBegun notes that the message must no longer expire.
func (m *Message) MarkBegun() {
	if m.Expiry == ExpiryAllowed {
		m.Expiry = ExpiryBegun
	}
}

// ExpiresInACrash reports whether begun work would be lost to the message's own expiration if this process died now.
func (m *Message) ExpiresInACrash() bool { return m.Expiry == ExpiryBegun && m.Expiration != "" }
