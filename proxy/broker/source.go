package broker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker/internal/wire"
)

// requeueTimeout bounds the wait for requeued messages to be ready again: another client may take them meanwhile.
const requeueTimeout = 2 * time.Second

// requeueTimeEach extends requeueTimeout for each message.
const requeueTimeEach = 200 * time.Microsecond

// Source reads dead letters for a redrive, on its own connection. It is used by one goroutine.
type Source struct {
	Conn   *Connection
	ch     *Channel
	queue  string
	closed <-chan *AMQPError
	grants Grants

	isQuorum func() bool
	acks     unappliedAcks
	batch    *batch // nil unless messages are being read ahead
	batches  int    // how many were started
	backlog  *wire.Backlog
	work     sync.WaitGroup // the goroutines of the batch
}

// OpenSource connects and returns how many messages are ready. If ctx ends during the call, the connection is closed.
func (b *Broker) OpenSource(ctx context.Context, queue string) (s *Source, ready int, err error) {
	s = &Source{queue: queue, grants: b.Grants(), backlog: wire.NewBacklog()}
	s.isQuorum = sync.OnceValue(func() bool {
		kind, _ := QueueType(s.Conn, queue) // Take reports what is wrong
		return kind == TypeQuorum
	})
	if s.Conn, err = b.pacedBy(s.backlog).Dial(ctx, "redrive"); err != nil {
		return nil, 0, fmt.Errorf("connect: %w", err)
	}
	stop := context.AfterFunc(ctx, s.Abort)
	defer stop()
	if s.ch, err = s.Conn.Channel(); err != nil {
		s.Abort()
		return nil, 0, fmt.Errorf("open channel: %w", Explain(err))
	}
	s.closed = s.ch.NotifyClose(make(chan *AMQPError, 1))
	if ready, err = countReady(s.ch, queue); err != nil {
		s.Abort()
		return nil, 0, fmt.Errorf("check queue %s: %w", queue, Explain(err))
	}
	return s, ready, nil
}

// Take gets the first message of the queue without acknowledging it. ok is false if none is ready.
func (s *Source) Take() (d *Delivery, ok bool, err error) {
	if d, err := s.TakeAhead(); d != nil || err != nil {
		return d, err == nil, err
	}
	taken, ok, err := s.ch.Get(s.queue, false)
	if err != nil {
		return nil, false, s.readError(err)
	}
	s.acks.afterCall()
	return &taken, ok, nil
}

// CanClose reports whether Close would lose no ack. If not, the caller must Take again, and settle or keep that message too: only
// reading makes a quorum queue's channel pass on the acks that it holds back.
func (s *Source) CanClose() bool { return !s.acks.mayBeHeldBack() || !s.isQuorum() }

func (s *Source) readError(err error) error {
	if reply, ok := errors.AsType[*AMQPError](err); !ok || !reply.Server {
		err = s.endCause(err)
	}
	return s.grants.Advise(fmt.Errorf("get a dead letter from queue %s: %w", s.queue, ExplainOn(AccessRead, err)))
}

// Ack removes a taken message from the queue.
func (s *Source) Ack(tag uint64) error {
	if s.batch != nil {
		s.batch.acks = append(s.batch.acks, tag)
		return nil
	}
	if err := s.ch.Ack(tag, false); err != nil {
		return s.endCause(err)
	}
	s.acks.recent++
	return nil
}

// endCause prefers the channel's close notice to err, which says only that the channel is closed.
func (s *Source) endCause(err error) error {
	select {
	case notice := <-s.closed:
		return ChannelEnd(notice)
	case <-time.After(NoticeTimeout):
		return Explain(err)
	}
}

// Abort closes the connection, which fails a call that waits for the broker.
func (s *Source) Abort() {
	s.backlog.Close()
	Disconnect(s.Conn)
}

// Close requeues the unacked messages, and waits until they are ready again, so that the next command finds them. After CanClose,
// nil means that the queue has every ack.
//
// Since RabbitMQ 4.3 a nack does not count towards a quorum queue's delivery limit. Before, it counts like closing the channel and
// changes the order. A classic queue puts messages back in place either way.
func (s *Source) Close(ctx context.Context, unacked int) error {
	defer s.Abort()
	awaitRequeue := s.watchRequeue(unacked)
	if unacked > 0 && VersionNumber(ServerVersion(s.Conn)) >= 403 && s.ch.Nack(0, true, true) == nil {
		awaitRequeue(ctx) // the channel may hold nacks back too
		awaitRequeue = func(context.Context) {}
	}
	if err := s.ch.Close(); err != nil {
		return fmt.Errorf("close channel: %w", s.endCause(err))
	}
	awaitRequeue(ctx)
	return nil
}

// watchRequeue returns a function that waits until n more messages are ready than now, if it can count them.
func (s *Source) watchRequeue(n int) func(context.Context) {
	if n == 0 {
		return func(context.Context) {}
	}
	before, err := checkBacklog(s.Conn, s.queue, AccessRead)
	return func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, requeueTimeout+time.Duration(n)*requeueTimeEach)
		defer cancel()
		for now := 0; err == nil; err = backoff.Sleep(ctx, 20*time.Millisecond) {
			if now, err = checkBacklog(s.Conn, s.queue, AccessRead); err != nil || now >= before+n {
				return
			}
		}
	}
}
