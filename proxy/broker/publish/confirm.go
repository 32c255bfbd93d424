package publish

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/output"
)

// Why a publish failed. The caller must not ack the original message after any of these.
var (
	ErrClosing   = errors.New("the publisher is closed because the process is stopping")
	ErrNoConfirm = fmt.Errorf(
		"no confirm from the broker within %v: does the queue have a majority of its replicas?", confirmTimeout)
	ErrTooLarge = errors.New("the message exceeds the broker's size limit")
	ErrNacked   = errors.New("the broker refused the message (nack): " +
		"the queue is at its length limit with overflow reject-publish, or most of its replicas are down")

	errUnroutable   = errors.New("the broker returned the message as unroutable: was the queue deleted?")
	errInequivalent = errors.New("the queue exists with other arguments: unless it is a delay queue that your own consumer needs, " +
		"move its messages to the source queue (" + output.ManualAddress + "docs/4-options/moving.md#stranded-retries), " +
		"delete it when it is empty by `rabbitmqctl list_queues name messages`, " +
		"and rabbitonce declares it again; until then messages wait where they are")
)

// notSentError is the failure of a publish before its message was sent.
type notSentError struct{ error }

func (e notSentError) Unwrap() error { return e.error }

// MayHaveArrived reports whether a publish has failed in a way that leaves open whether the queue has the message.
func MayHaveArrived(err error) bool {
	wasNotSent := errors.As(err, new(notSentError))
	wasRefused := errors.Is(err, ErrNacked) || errors.Is(err, ErrTooLarge) || errors.Is(err, errUnroutable) ||
		broker.HasCode(err, broker.AccessRefused) || broker.HasCode(err, broker.NotFound)

	return err != nil && !wasNotSent && !wasRefused
}

// channel has one message or batch in flight at a time, so a return, nack or close always refers to that.
type channel interface {
	// send publishes the messages and waits for their confirms until giveUp is closed.
	send(exchange, key string, giveUp <-chan struct{}, batch ...broker.Publishing) error
	// reusable reports whether the channel can take another message.
	reusable() bool
	close()
}

// confirmChannel is the channel of a real connection.
type confirmChannel struct {
	ch             Channel
	returns        <-chan broker.Returned
	confirmPending bool // a publish was given up, and its confirm may still arrive
}

// openConfirmChannel opens a channel that can buffer the returns of inFlight messages.
func openConfirmChannel(conn *Conn, inFlight int) (channel, error) {
	ch, err := conn.OpenChannel()
	if err != nil {
		return nil, err
	}

	returns := ch.NotifyReturn(make(chan broker.Returned, inFlight))
	return &confirmChannel{ch: ch, returns: returns}, nil
}

// send publishes all messages, and then waits for their confirms until giveUp is closed.
func (c *confirmChannel) send(exchange, key string, giveUp <-chan struct{}, batch ...broker.Publishing) error {
	confirms := make([]Confirm, len(batch))
	for i, message := range batch {
		confirm, err := c.ch.Send(exchange, key, message)
		if err != nil {
			if c.ch.IsClosed() {
				return c.endCause()
			}
			return broker.Explain(err)
		}
		confirms[i] = confirm
	}

	for _, confirm := range confirms {
		if err := c.await(confirm, giveUp); err != nil {
			return err
		}
	}
	return nil
}

// await waits for one confirm until giveUp is closed. It returns nil if the broker has routed and acked the message.
func (c *confirmChannel) await(confirm Confirm, giveUp <-chan struct{}) error {
	select {
	case <-confirm.Done():
	case <-giveUp:
		c.confirmPending = true
		return ErrNoConfirm
	}

	if c.ch.IsClosed() { // the library reports a closed channel as a nack
		return c.endCause()
	}

	// The broker also acks an unroutable message, but returns it first.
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

// endCause returns why the channel was closed, with the broker's reason if the close notice arrives in time.
func (c *confirmChannel) endCause() error {
	select {
	case notice := <-c.ch.Notice:
		return fmt.Errorf("no confirm: %w", broker.ChannelEnd(notice))
	case <-time.After(broker.NoticeTimeout):
		return errors.New("the broker closed the channel before the confirm")
	}
}

// publishError adds a remedy if the broker refused the size of a message or the arguments of its queue.
func publishError(err error, size int) error {
	reason := broker.FailedPrecondition(err)

	switch {
	case strings.Contains(reason, "larger than") && strings.Contains(reason, "max size"):
		return fmt.Errorf("%w: it has %d bytes; raise max_message_size in the broker's configuration, "+
			"or move the message elsewhere (the broker said: %s)", ErrTooLarge, size, reason)
	case strings.Contains(reason, "inequivalent arg"):
		return fmt.Errorf("%w (the broker said: %s)", errInequivalent, reason)
	}
	return err
}
