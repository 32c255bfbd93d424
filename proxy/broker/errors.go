package broker

import (
	"errors"
	"fmt"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

// Reply codes that callers tell apart (https://www.rabbitmq.com/amqp-0-9-1-reference#constants).
const (
	NotFound           = amqp.NotFound
	AccessRefused      = amqp.AccessRefused
	PreconditionFailed = amqp.PreconditionFailed
	InternalError      = amqp.InternalError // a failure in the broker, which closes the connection
)

var (
	// ErrUndecodable means that the AMQP library cannot read the properties of a delivery.
	ErrUndecodable = errorf(endUndecodable,
		"a message's headers cannot be decoded (larger than a frame, nested deeper than 32 levels, "+
			"or more than 8192 elements in one list): move only the first message of the queue to another queue, "+
			"then restart rabbitonce. Do not purge the queue")
	// ErrClosed means that the library did not send a frame, because its channel or connection was closed.
	ErrClosed = amqp.ErrClosed
	// ErrStream refuses a stream: its messages cannot be settled one by one, and an ack removes nothing.
	ErrStream = errorf(endStream, "the queue is a stream, which cannot be consumed: use a quorum or classic queue")
	// ErrConsumerLost ends a session whose consumer the broker no longer knows.
	ErrConsumerLost = errorf(endCancelled,
		"the broker dropped the consumer without notice: the queue may have been deleted")

	errCancelled = errorf(endCancelled,
		"the broker cancelled the consumer: the queue was deleted, or it moved to another node, "+
			"or a message was held for longer than consumer_timeout (RabbitMQ 4.3 and later)")
	errConsumerGone = errorf(endOther, "consumer ended")
)

// Error is a broker or connection error with its EndReason and, if known, what to do about it.
type Error struct {
	Refused *Refusal // the missing permission, if the broker named one
	reason  EndReason
	err     error
	hint    string
}

// NewError wraps err with a reason and that reason's hint.
func NewError(reason EndReason, err error) *Error {
	return &Error{reason: reason, err: err, hint: endReasons[reason].hint}
}

func errorf(reason EndReason, format string, args ...any) *Error {
	return NewError(reason, fmt.Errorf(format, args...))
}

func (e *Error) Error() string {
	if e.hint == "" {
		return e.err.Error()
	}
	return e.err.Error() + "; " + e.hint
}

func (e *Error) Unwrap() error { return e.err }

// Why returns the reason as /status and the log show it.
func (e *Error) Why() string { return e.reason.String() }

// ChannelEnd explains a channel's close notice, which is nil after an orderly close.
func ChannelEnd(notice *AMQPError) error {
	switch {
	case notice == nil:
		return errorf(endNetwork, "connection closed")
	case !notice.Server && strings.Contains(notice.Reason, amqp.ErrSyntax.Reason): // the library's parser failed
		return ErrUndecodable
	}
	return Explain(notice)
}

// Explain turns an AMQPError into an Error. It returns any other error unchanged.
func Explain(err error) error { return ExplainOn("", err) }

// ExplainOn turns an AMQPError into an Error with a reason and a hint. If the broker refused access, the hint
// recommends the needed permission, because RabbitMQ up to 3.11 does not say which permission is missing.
func ExplainOn(needed Access, err error) error {
	_, alreadyExplained := errors.AsType[*Error](err)
	reply, isAMQP := errors.AsType[*AMQPError](err)

	switch {
	case alreadyExplained || !isAMQP:
		return err
	case reply == amqp.ErrChannelMax:
		return errorf(endLimit, "all channels that the broker's channel_max allows on one connection are in use")
	case !reply.Server: // the library raised the error, not the broker
		return errorf(endNetwork, "connection lost: %s", reply.Reason)
	case IsTokenExpired(reply):
		return &Error{reason: endLoginRefused, err: fmt.Errorf("broker said: %w", err), hint: expiredTokenHint}
	case isUpdateRefused(reply):
		return &Error{reason: endLoginRefused, err: fmt.Errorf("broker said: %w", err), hint: refusedUpdateHint}
	}

	explained := errorf(replyReason(reply), "broker said: %w", err)
	if explained.reason == EndPermission {
		explained.Refused = parseRefusal(reply.Reason, needed)
		explained.hint = explained.Refused.Remedy()
	}
	if explained.reason == endConnectionClosed && reply.Code == InternalError {
		explained.hint = internalErrorHint
	}
	return explained
}

const internalErrorHint = "this is a fault of the broker, whose log has the cause. If it repeats on one queue, the broker " +
	"may be unable to deliver its first message, such as one from AMQP 1.0 with a UUID as an application property; connecting again"

// HasCode reports whether err is an AMQP reply with this code.
func HasCode(err error, code int) bool {
	reply, ok := errors.AsType[*AMQPError](err)
	return ok && reply.Code == code
}

// FailedPrecondition returns the text of an AMQP reply with that code, or "" for any other error.
func FailedPrecondition(err error) string {
	reply, ok := errors.AsType[*AMQPError](err)
	if !ok || reply.Code != PreconditionFailed {
		return ""
	}
	return reply.Reason
}

// replyReason classifies a reply. One code covers many reasons, so it also matches the texts of RabbitMQ 3.10 to 4.3
// (rabbit_access_control, rabbit_amqqueue, rabbit_channel, rabbit_queue_type and rabbit_reader in
// https://github.com/rabbitmq/rabbitmq-server/tree/main/deps/rabbit/src).
func replyReason(reply *AMQPError) EndReason {
	// says reports whether the reply contains all of the phrases.
	says := func(phrases ...string) bool { return containsAll(reply.Reason, phrases) }

	switch {
	case says("limit", "is reached"), says("has reached the maximum allowed"), says("channel_max"):
		return endLimit
	case says("is down or inaccessible"), says("is stopped by supervisor"), says("has crashed and failed to restart"):
		return endQueueDown
	case says("failed consuming from quorum"), says("Cannot get a message from"):
		return endQueueDown
	case says("vhost", "not found"), says("vhost", "is down"):
		return endVhostMissing
	case reply.Code == AccessRefused && says("Login was refused"):
		return endLoginRefused
	case says("in exclusive use"), says("cannot obtain exclusive access"):
		return endExclusive
	case says("access to", "refused for user"):
		return EndPermission
	case says("delivery acknowledgement", "timed out"):
		return endAckTimeout
	case says("failed to perform operation on"), says("timed out"), says("due to a timeout"):
		return endQueueDown
	case reply.Code == NotFound && says("queue"):
		return EndQueueMissing
	case !reply.Recover: // a "hard error" of AMQP closes the connection
		return endConnectionClosed
	default:
		return EndChannelClosed
	}
}

func containsAll(text string, phrases []string) bool {
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			return false
		}
	}
	return true
}
