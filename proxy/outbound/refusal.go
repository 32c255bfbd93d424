package outbound

import (
	"fmt"
	"slices"
	"strings"

	"rabbitonce/proxy/broker"
)

// The broker refuses a message by closing its channel. It discards all later messages, and does not confirm earlier ones.

// refusal interprets a channel's close notice. It returns nil unless the broker refused a message.
func refusal(notice *broker.AMQPError) *Failure {
	switch {
	case notice == nil || !notice.Server:
		return nil
	case notice.Code == broker.NotFound && strings.Contains(notice.Reason, "no exchange"):
		return Failf(NoExchange, "declare the exchange first (the broker said: %s)", notice.Reason)
	case notice.Code == broker.AccessRefused:
		return Failf(AccessRefused, "%v", broker.ExplainOn(broker.AccessWrite, notice))
	case notice.Code == broker.PreconditionFailed && strings.Contains(notice.Reason, "message size"):
		return Failf(TooLarge, "send less, or raise the broker's max_message_size (the broker said: %s)", notice.Reason)
	}
	return nil
}

// RefusesKey reports whether a topic permission refused the routing key.
func RefusesKey(notice *broker.AMQPError) bool {
	return strings.Contains(notice.Reason, "access to topic '")
}

// resultOfWaiting shares a refusal of the whole exchange with the requests that waited for the channel.
func resultOfWaiting(notice *broker.AMQPError) *Failure {
	if refused := refusal(notice); refused != nil && refused.Reason != TooLarge && !RefusesKey(notice) {
		return refused
	}
	return notWritten
}

// failUnconfirmed answers the messages of a closed channel. Of those that fit the notice, only the last is certainly unpublished:
// an earlier one may have passed just before the exchange or the permission was removed.
func failUnconfirmed(messages []*sentMessage, notice *broker.AMQPError) {
	refused := refusal(notice)
	unknown := Failf(NoConfirm, "sent, but the channel closed before the confirm: %v", broker.ChannelEnd(notice))
	for _, m := range slices.Backward(messages) {
		if refused != nil && (len(messages) == 1 || m.fits(refused.Reason, notice)) {
			m.result <- refused
			refused = nil
		} else {
			m.result <- unknown
		}
	}
}

func (m *sentMessage) fits(reason Reason, notice *broker.AMQPError) bool {
	if reason == TooLarge {
		return strings.Contains(notice.Reason, fmt.Sprintf("message size %d ", m.size))
	}
	return !RefusesKey(notice) || strings.Contains(notice.Reason, "access to topic '"+m.key+"' in exchange")
}
