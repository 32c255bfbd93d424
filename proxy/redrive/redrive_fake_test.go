package redrive

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// memoryShelf is a dead-letter queue that obeys the broker's rules: first in, first out; what is taken is out of sight
// until it is acknowledged.
type memoryShelf struct {
	mu      sync.Mutex // the press puts moved letters in
	ready   []broker.Delivery
	taken   map[uint64]broker.Delivery
	last    uint64
	acked   []string
	broken  error // what take says
	ackFail error
}

func newMemoryShelf(letters ...broker.Delivery) *memoryShelf {
	return &memoryShelf{ready: letters, taken: map[uint64]broker.Delivery{}}
}

func (s *memoryShelf) Take() (*broker.Delivery, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken != nil || len(s.ready) == 0 {
		return nil, false, s.broken
	}
	d := s.ready[0]
	s.ready = s.ready[1:]
	s.last++
	d.DeliveryTag = s.last
	s.taken[s.last] = d
	return &d, true, nil
}

func (s *memoryShelf) Ack(tag uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, ok := s.taken[tag]
	if !ok {
		return fmt.Errorf("tag %d is not outstanding", tag)
	}
	if s.ackFail != nil {
		return s.ackFail
	}
	delete(s.taken, tag)
	s.acked = append(s.acked, d.MessageId)
	return nil
}

// left are the letters that are there when the shelf is closed, in no order.
func (s *memoryShelf) left() []string {
	var all []string
	for _, d := range s.taken {
		all = append(all, d.MessageId)
	}
	for _, d := range s.ready {
		all = append(all, d.MessageId)
	}
	slices.Sort(all)
	return all
}

// memoryPress takes publishes; before is called with each, and its error is the broker's answer.
type memoryPress struct {
	shelf  *memoryShelf
	before func(ctx context.Context, id string) error

	mu     sync.Mutex
	source []string
	at     []time.Time
	now    int // publishes under way
	most   int
}

func (p *memoryPress) Publish(ctx context.Context, to broker.Destination, m broker.Publishing) error {
	if to.Arguments != nil {
		return fmt.Errorf("queue %s would be declared", to.Queue)
	}
	p.mu.Lock()
	p.now++
	p.most = max(p.most, p.now)
	p.mu.Unlock()
	err := error(nil)
	if p.before != nil {
		err = p.before(ctx, m.MessageId)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now--
	switch {
	case err != nil:
		return err
	case to.Queue == "orders.dead":
		p.shelf.mu.Lock()
		defer p.shelf.mu.Unlock()
		p.shelf.ready = append(p.shelf.ready, arrived(m, to.Queue))
	default:
		p.source = append(p.source, m.MessageId)
		p.at = append(p.at, time.Now())
	}
	return nil
}

// lettersFrom are letters of a queue with these IDs.
func lettersFrom(queue string, ids ...string) []broker.Delivery {
	var all []broker.Delivery
	for _, id := range ids {
		all = append(all, broker.Delivery{MessageId: id, Headers: amqp.Table{"x-rabbitonce-queue": queue, "x-rabbitonce-reason": "rejected"}, Body: []byte(id)})
	}
	return all
}

func numbered(n int) []string {
	ids := make([]string, n)
	for i := range ids {
		ids[i] = fmt.Sprintf("%05d", i)
	}
	return ids
}

// newRedrive is a redrive of the queue orders over letters in memory.
func newRedrive(letters ...broker.Delivery) (*Redrive, *memoryShelf, *memoryPress) {
	s := newMemoryShelf(letters...)
	p := &memoryPress{shelf: s}
	return &Redrive{
		selection: selection{Queue: "orders"}, DeadQueue: "orders.dead", identify: byMessageID, retention: time.Hour, total: len(letters),
		Report: newRedriveReport("orders", "orders.dead", false),
		shelf:  s, press: p, progress: func(Report) {}, list: func(republish.DeadLetter) {},
	}, s, p
}
