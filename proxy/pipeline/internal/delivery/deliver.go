package delivery

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/pipeline/internal/deadletter"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/service"
	"rabbitonce/proxy/pipeline/internal/telemetry"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/tracing"
)

// arrivalMoveTimeout is for a message that is otherwise POSTed at its delivery limit, where a crash drops it.
const arrivalMoveTimeout = publish.SettlingTime + 13*time.Second

// Handler leads attempts. [Plain] does so for work that ends with its request, package longwork for jobs, and package
// batching for requests that messages share.
type Handler interface {
	Handle(a *Attempt) message.Next
}

// Deliverer delivers the messages of one queue. It is safe for concurrent use.
type Deliverer struct {
	Cfg         *config.Queue
	Log         *slog.Logger
	Tracer      *tracing.Tracer // nil without tracing
	Telemetry   *telemetry.Telemetry
	Guard       *policy.Guard
	Limiter     *flow.Limiter
	Records     *Records
	Memos       dedup.Memos
	Service     *service.Service
	Waits       *retry.Waits
	DeadLetters *deadletter.Publisher
	Publisher   retry.Publisher
	Handler     Handler
	Resolver    Resolver
	Outages     Outages
	Completer   *Completer

	locks    duplicateLocks
	prepared atomic.Int64 // Unix time of the latest prepareRescue
}

// Deliver takes one delivery to its settlement. When drainCtx ends, it starts no further request.
func (d *Deliverer) Deliver(drainCtx context.Context, arrival message.Arrival) {
	m := d.identify(&arrival)
	next := d.admit(drainCtx, m)
	for next.Kind == message.KindAgain {
		a := &Attempt{Message: m, AbortCtx: arrival.AbortCtx, DrainCtx: drainCtx, d: d}
		a.work, a.slot = plainWork{a}, &a.own
		if next = d.Handler.Handle(a); next.Kind == message.KindSucceed {
			d.Completer.recordAndAck(a, next.Status)
			return
		}
		a.Close()
		if next.Kind == message.KindWait {
			next = d.Waits.Wait(drainCtx, m, next)
		}
	}
	m.MarkEntered()
	if next.Kind == message.KindRequeue {
		if m.Position.Hold(drainCtx, m, arrival) {
			return
		}
		next = d.giveBack(drainCtx, m)
	}
	d.Completer.settle(m, next)
}

// identify reads the ID by DEDUP_ID_FROM. The message's key stays empty if there is none.
func (d *Deliverer) identify(a *message.Arrival) *message.Message {
	m := message.New(a, d.Cfg)
	if d.Tracer != nil {
		m.Span = d.Tracer.StartDelivery(d.Cfg.Name, m.Delivery, m.Session.Consumer.Address(), m.Received)
	}
	found, placeholder, ok := d.Cfg.Dedup.IDFrom.Search(republish.Envelope(m.Delivery))
	d.Telemetry.Placeholder("DEDUP_ID_FROM", placeholder)
	if ok {
		d.setID(m, found)
	}
	return m
}

func (d *Deliverer) setID(m *message.Message, messageID id.ID) {
	m.ID, m.Key, m.Fingerprint = messageID, id.Key(d.Cfg.Dedup.Prefix, d.Cfg.Dedup.Consumer, messageID), id.FingerprintOf(m.Body)
}

// hashMissingID applies DEDUP_ON_MISSING_ID=hash.
func (d *Deliverer) hashMissingID(m *message.Message) {
	if m.Key == "" && d.Cfg.Dedup.OnMissingID == dedup.MissingHash {
		d.setID(m, id.Hash(republish.Envelope(m.Delivery)))
	}
}

// admit does what comes before the first attempt, and may settle the delivery without one.
func (d *Deliverer) admit(drainCtx context.Context, m *message.Message) message.Next {
	// A copy starts a new count, unless it is returned in the wait queue too. Then the move would repeat, so its age ends that.
	if broker.DeliveryCount(m.Delivery) >= broker.ArrivalLimit && time.Since(m.FirstSeen) <= d.Cfg.Retry.MaxAge &&
		d.Waits.TryMoveWithin(drainCtx, m, config.ReturnStep, arrivalMoveTimeout) {
		return message.Ack(message.Moved)
	}
	if owed := m.Verdict(); owed != nil { // its dead letter needs neither a claim, nor a slot, nor its place in the order
		m.Position.Leave()
		m.MarkBegun()
		d.hashMissingID(m)
		owed.KeepRecord = owed.KeepRecord || m.Key == ""
		return d.DeadLetters.Publish(drainCtx, m, *owed)
	}
	delete(m.Headers, message.VerdictHeader)
	switch {
	case !m.Position.Await(drainCtx, m):
		return message.Requeue()
	case republish.IsCompressed(m.Delivery):
		return d.DeadLetters.ReturnCompressed(drainCtx, m)
	case m.Key == "":
		d.Telemetry.MissingID(m)
		d.hashMissingID(m)
	}
	return message.Again()
}
