// Package ordering processes the messages of one key in the order of their delivery.
//
// An ordered queue keeps its session and its deliveries through pauses and outages. It could return them only by closing the channel,
// which a quorum queue counts towards the delivery limit of each.
//
// Two simpler ways do not serve: quorum queues have no exclusive consumers, and a prefetch of 1 costs a round trip for each
// message.
package ordering

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/internal/consumer"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/telemetry"
	"rabbitonce/proxy/republish"
)

// Order is the consumer.Order of a queue with ORDERING.
type Order struct {
	Cfg       *config.Queue
	Source    *consumer.Source
	Loop      *consumer.Loop
	Deliverer *delivery.Deliverer
	Handlers  *delivery.Handlers
	Telemetry *telemetry.Telemetry
	Waits     *retry.Waits
	Keeper    *keepalive.Keeper
	Memory    *broker.Memory
	Store     *dedup.Store

	lines     lines
	announced atomic.Pointer[time.Time] // see standby.go
}

// Join implements consumer.Order. Deliveries without a key share "", as do all under ORDERING=queue.
func (o *Order) Join(drainCtx context.Context, d *broker.Delivery) message.Position {
	var key string
	if !o.Cfg.Ordering.Strict() {
		found, placeholder, _ := o.Cfg.Ordering.Keys.Search(republish.Envelope(d))
		o.Telemetry.Placeholder("ORDERING", placeholder)
		key = found.Value
	}
	return &position{ticket: o.lines.join(key, broker.DeliveryCount(d) >= broker.ReturnsLimit), order: o, sessionErr: drainCtx.Err}
}

// Deliver implements consumer.Order. A pause interrupts the delivery, although its session goes on.
func (o *Order) Deliver(a message.Arrival) {
	drainCtx, cancel := o.Loop.Pause.During(a.DrainCtx)
	defer cancel()
	o.Deliverer.Deliver(drainCtx, a)
}

// position implements message.Position.
type position struct {
	*ticket
	order      *Order
	sessionErr func() error // not nil once the session drains
	offered    bool         // it may lose its body at any moment
	shed       bool         // it has lost its body
}

// Await also waits until no policy forbids ORDERING. It reports false once drainCtx has ended: a message that started then could
// overtake one that is returning to the broker.
func (p *position) Await(drainCtx context.Context, m *message.Message) bool {
	o := p.order
	defer o.Waits.Begin(m)()
	withdraw := p.offerBody(m, o.Cfg.Retry.Hold)
	select {
	case <-p.atHead:
	case <-drainCtx.Done():
	}
	withdraw()
	_ = o.Loop.Guard.AwaitOrdering(drainCtx)
	// The end of a session reaches the contexts of its deliveries one after another.
	return drainCtx.Err() == nil && p.sessionErr() == nil && p.RequireBody(m)
}

// Hold keeps the delivery and its position, and starts it again when the pause or the session ends.
func (p *position) Hold(drainCtx context.Context, m *message.Message, a message.Arrival) bool {
	if a.DrainCtx.Err() != nil || !errors.Is(context.Cause(drainCtx), flow.ErrPaused) {
		return false
	}
	if m.Span != nil {
		m.Span.End()
	}
	a.Expiry = m.Expiry
	o := p.order
	end := o.Waits.Begin(m)
	o.Handlers.Go(func() {
		defer end()
		withdraw := p.offerBody(m, o.Cfg.Retry.Hold)
		select {
		case <-o.Loop.Pause.Resumed():
		case <-a.DrainCtx.Done():
		}
		withdraw()
		o.Source.Intake.Add(a)
	})
	return true
}
