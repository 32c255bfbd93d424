package outbound

import "fmt"

// Reason says in one word why a message was not confirmed.
type Reason string

// After these the broker does not have the message.
const (
	Invalid       Reason = "invalid"
	AccessRefused Reason = "access-refused"
	NoExchange    Reason = "no-exchange"
	TooLarge      Reason = "too-large"
	Unrouted      Reason = "unrouted"
	BrokerAway    Reason = "broker-away"
	BrokerBlocked Reason = "broker-blocked"
	NoRoom        Reason = "no-room"
)

// After these a queue may have the message.
const (
	Nacked          Reason = "nacked"
	UnroutedCopy    Reason = "unrouted-copy"
	UnroutedDelayed Reason = "unrouted-delayed"
	NoConfirm       Reason = "no-confirm"
)

// Failure describes a message that was not both routed and confirmed.
type Failure struct {
	Reason Reason
	Detail string // cause and remedy, without payload
}

// Failf returns a Failure with a formatted detail.
func Failf(reason Reason, format string, args ...any) *Failure {
	return &Failure{Reason: reason, Detail: fmt.Sprintf(format, args...)}
}

// notWritten never leaves this package: the message was certainly not sent, and Publish decides whether it tries
// another channel.
var notWritten = &Failure{}
