package broker

import (
	"errors"
)

// EndReason is why a queue's session ended, or why none could begin: the label `why` of session_ends_total, the field
// of the same name in /status and in the log line "waiting", and a row in docs/operations.md.
type EndReason uint8

const (
	endCancelled EndReason = iota
	EndQueueMissing
	endQueueDown
	endStream
	endExclusive
	endUndecodable
	endAckTimeout
	EndChannelClosed
	endConnectionClosed
	endNetwork
	endUnreachable
	endTLS
	endLoginRefused
	endVhostMissing
	EndPermission
	endLimit
	endSettings
	EndServiceDown
	EndPausedByOperator
	endOther
)

var sessionEndNames = [...]string{
	endCancelled: "cancelled", EndQueueMissing: "queue-missing", endQueueDown: "queue-down", endStream: "stream",
	endExclusive: "exclusive", endUndecodable: "undecodable", endAckTimeout: "ack-timeout", EndChannelClosed: "channel-closed",
	endConnectionClosed: "connection-closed", endNetwork: "network", endUnreachable: "unreachable", endTLS: "tls",
	endLoginRefused: "login-refused", endVhostMissing: "vhost-missing", EndPermission: "permission", endLimit: "limit",
	endSettings: "settings", EndServiceDown: "paused", EndPausedByOperator: "halted", endOther: "other",
}

func (e EndReason) String() string { return sessionEndNames[e] }

// EndReasons lists all values.
func EndReasons() []EndReason {
	all := make([]EndReason, len(sessionEndNames))
	for i := range all {
		all[i] = EndReason(i)
	}
	return all
}

// remedy is what a person can do; "" where the words of the problem say it already, or nothing has to be done.
func (e EndReason) remedy() string {
	switch e {
	case endCancelled:
		return "consuming again as soon as the queue is there"
	case EndQueueMissing:
		return "waiting until the queue exists; is the name in QUEUES right, and the vhost in RABBITMQ_URL? RABBITMQ_DECLARE=true would declare it"
	case endQueueDown:
		return "waiting until the broker's node that has the queue, or a majority of its replicas, is back"
	case endExclusive:
		return "waiting until the other consumer, which has the queue for itself, is gone"
	case endAckTimeout:
		return "a message was held for longer than the broker allows (consumer_timeout): keep FORWARD_TIMEOUT and PREFETCH well below it, or raise it there"
	case endConnectionClosed:
		return "connecting again"
	case endNetwork:
		return "connecting again; if this goes on, look at the network and the broker's log"
	case endUnreachable:
		return "is the broker up, and are host and port in RABBITMQ_URL right?"
	case endLoginRefused:
		return "check RABBITMQ_URL, RABBITMQ_USERNAME and RABBITMQ_PASSWORD (%xx in the URL is decoded, in the other two it is not; the user guest may log in from the broker's own machine only)"
	case endVhostMissing:
		return "is the vhost in RABBITMQ_URL right, and was it created? A slash in its name is written %2F"
	case endLimit:
		return "raise the limit on the broker, or close what else uses it up"
	}
	return ""
}

// EndReasonOf finds the reason in an error of the broker's side.
func EndReasonOf(err error) EndReason {
	if t, ok := errors.AsType[*Error](err); ok {
		return t.why
	}
	return endOther
}
