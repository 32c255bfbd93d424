package publish

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"rabbitonce/proxy/broker"
)

// Why a publish failed. The caller must not ack the original message after any of these.
var (
	ErrClosing   = errors.New("the publisher is closed because the process is stopping")
	ErrNoConfirm = fmt.Errorf("no confirm from the broker within %v: does the queue have a majority of its replicas?", confirmTimeout)
	ErrTooLarge  = errors.New("the message exceeds the broker's size limit")
	ErrNacked    = errors.New("the broker refused the message (nack): " +
		"the queue is at its length limit with overflow reject-publish, or most of its replicas are down")

	errUnroutable   = errors.New("the broker returned the message as unroutable: was the queue deleted?")
	errInequivalent = errors.New("the queue exists with other arguments: " +
		"delete it when it is empty, and rabbitonce declares it again; until then messages wait where they are")
)

// channel has one message in flight at a time, so a return, nack or close always refers to that message.
type channel interface {
	// send publishes m and waits for the confirm until giveUp is closed.
	send(queue string, m broker.Publishing, giveUp <-chan struct{}) error
	reusable() bool
	close()
}

// confirmChannel is an AMQP channel in confirm mode.
type confirmChannel struct {
	ch             *broker.Channel
	returns        <-chan broker.Returned
	closed         <-chan *broker.AMQPError
	confirmPending bool // a publish was given up, and its confirm may still arrive
}

func openConfirmChannel(conn *broker.Connection, inFlight int) (*confirmChannel, error) {
	ch, err := conn.Channel()
	if err != nil {
		return nil, fmt.Errorf("open channel: %w", broker.Explain(err))
	}
	c := &confirmChannel{
		ch: ch, returns: ch.NotifyReturn(make(chan broker.Returned, inFlight)), closed: ch.NotifyClose(make(chan *broker.AMQPError, 1)),
	}
	if err := ch.Confirm(false); err != nil {
		c.close()
		return nil, fmt.Errorf("enable confirms: %w", broker.Explain(err))
	}
	return c, nil
}

// send sets mandatory, because the broker also confirms an unroutable message. The return always precedes the confirm
// (https://www.rabbitmq.com/docs/confirms#when-publishes-are-confirmed).
func (c *confirmChannel) send(queue string, m broker.Publishing, giveUp <-chan struct{}) error {
	confirm, err := c.start(queue, m)
	if err != nil {
		return err
	}
	return c.await(confirm, giveUp)
}

// confirmation is the broker's pending answer to a publish.
type confirmation interface {
	Done() <-chan struct{}
	Acked() bool
}

func (c *confirmChannel) start(queue string, m broker.Publishing) (confirmation, error) {
	confirm, err := c.ch.PublishWithDeferredConfirm("", queue, true, false, m)
	switch {
	case err != nil && c.ch.IsClosed():
		return nil, c.endCause()
	case err != nil:
		return nil, broker.Explain(err)
	}
	return confirm, nil
}

func (c *confirmChannel) await(confirm confirmation, giveUp <-chan struct{}) error {
	select {
	case <-confirm.Done():
	case <-giveUp:
		c.confirmPending = true
		return ErrNoConfirm
	}
	if c.ch.IsClosed() {
		return c.endCause()
	}
	select {
	case <-c.returns:
		return errUnroutable
	default:
	}
	if !confirm.Acked() {
		return ErrNacked
	}
	return nil
}

func (c *confirmChannel) reusable() bool { return !c.confirmPending && !c.ch.IsClosed() }
func (c *confirmChannel) close()         { _ = c.ch.Close() }

func (c *confirmChannel) endCause() error {
	select {
	case notice := <-c.closed:
		return fmt.Errorf("no confirm: %w", broker.ChannelEnd(notice))
	case <-time.After(broker.NoticeTimeout):
		return errors.New("the broker closed the channel before the confirm")
	}
}

// publishError adds a remedy if the broker refused the size of a message or the arguments of its queue.
func publishError(err error, size int) error {
	switch reply, ok := errors.AsType[*broker.AMQPError](err); {
	case !ok || reply.Code != broker.PreconditionFailed:
		return err
	case strings.Contains(reply.Reason, "larger than") && strings.Contains(reply.Reason, "max size"):
		return fmt.Errorf("%w: it has %d bytes; raise max_message_size in the broker's configuration, "+
			"or move the message elsewhere (the broker said: %s)", ErrTooLarge, size, reply.Reason)
	case strings.Contains(reply.Reason, "inequivalent arg"):
		return fmt.Errorf("%w (the broker said: %s)", errInequivalent, reply.Reason)
	}
	return err
}
