package broker

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"rabbitonce/proxy/broker/internal/wire"
)

// batchTimeout ends a batch that does not fill: messages may have expired, or gone to another client.
const batchTimeout = 2 * time.Second

// batch is a consumer for a fixed number of messages. Acks wait for its end, because each would admit another message.
type batch struct {
	deliveries chan *Delivery // closed when the consumer has ended
	cancel     func()
	left       int
	acks       []uint64
}

// ReadAhead requests up to n messages at once, unless some are requested already. The caller must Take them all, because an unseen
// return could exceed a delivery limit. It does so only for a quorum queue, where each basic.get waits for the disk and slows down
// with every unacknowledged message. A classic queue is fast without it, and if auto-delete, would vanish with the consumer.
func (s *Source) ReadAhead(n int) error {
	if s.batch != nil || !s.isQuorum() {
		return nil
	}
	// A consumer with room to spare could get messages while it is cancelled, which the broker returns unseen.
	ready, err := countReady(s.ch, s.queue)
	if err != nil {
		return s.readError(err)
	}
	if n = min(n, ready); n == 0 {
		return nil
	}
	if err := s.ch.Qos(n, 0, false); err != nil {
		return s.readError(err)
	}
	s.batches++
	tag := fmt.Sprintf("redrive-%09d", s.batches) // the broker requeues in the order of the tags
	arriving, err := s.ch.Consume(s.queue, tag, false, false, false, false, nil)
	if err != nil {
		return s.readError(err)
	}
	b := &batch{deliveries: make(chan *Delivery, n), left: n}
	b.cancel = sync.OnceFunc(func() {
		s.work.Go(func() { _ = s.ch.Cancel(tag, false) }) // the reply may be behind messages; an error ends the consumer too
	})
	s.work.Go(func() {
		defer close(b.deliveries)
		for d := range arriving {
			if s.backlog.Add(Footprint(&d)) {
				b.deliveries <- &d
			}
		}
	})
	s.batch = b
	return nil
}

// TakeAhead returns the next message that ReadAhead requested, or nil if there is none.
func (s *Source) TakeAhead() (*Delivery, error) {
	for b := s.batch; b != nil; {
		select {
		case d, open := <-b.deliveries:
			if !open {
				return nil, s.endBatch()
			}
			s.backlog.Add(-Footprint(d))
			if b.left--; b.left == 0 {
				b.cancel()
				return d, s.endBatch()
			}
			return d, nil
		case <-time.After(batchTimeout):
			b.cancel()
		}
	}
	return nil, nil
}

func (s *Source) endBatch() error {
	s.work.Wait()
	acks := s.batch.acks
	s.batch, s.acks = nil, unappliedAcks{} // the consumer's start passed all earlier acks on, and its end followed them
	for _, tag := range acks {
		if err := s.Ack(tag); err != nil {
			return err
		}
	}
	return nil
}

// Footprint estimates the memory that a delivery occupies.
func Footprint(d *Delivery) int { return 1024 + len(d.Body) + valueFootprint(d.Headers) }

func valueFootprint(value any) int {
	size := 64
	switch v := value.(type) {
	case string:
		size += len(v)
	case []byte:
		size += len(v)
	case []any:
		for _, element := range v {
			size += valueFootprint(element)
		}
	case Table:
		for name, field := range v {
			size += len(name) + valueFootprint(field)
		}
	}
	return size
}

// pacedBy returns a Broker whose connections obey the backlog.
func (b *Broker) pacedBy(backlog *wire.Backlog) *Broker {
	connect := func(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
		conn, err := b.dialTCP(ctx, address, timeout)
		return backlog.Pace(conn), err
	}
	return &Broker{config: b.config, version: b.version, connect: connect}
}
