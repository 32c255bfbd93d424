package batching

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/batchcodec"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/service"
	"rabbitonce/proxy/pipeline/internal/telemetry"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/status"
)

const (
	// maxBytes limits the entries of a batch, because nginx refuses requests above 1 MB.
	maxBytes = 512 << 10

	// A prefetch that is sized for batches can take hours if its messages go alone. So a delivery that has been here for maxInHand
	// leaves through a wait queue, well within the broker's consumer timeout, unless it gets a slot within minSlotWait.
	maxInHand   = 10 * time.Minute
	minSlotWait = 30 * time.Second
)

// Options connect a Handler to its queue.
type Options struct {
	Cfg      *config.Queue
	Log      *slog.Logger
	Service  *service.Service
	Limiter  *flow.Limiter
	Waits    *retry.Waits
	Outages  delivery.Outages
	Handlers *delivery.Handlers
}

// Handler is the delivery.Handler of a queue with FORWARD_BATCH.
type Handler struct {
	Options
	transport *transport

	// Only the first of each line waits for a slot, so they take turns. Otherwise lone repeats would hold batches up, and their failures
	// would reach the brake in a row.
	together, alone line

	// proven is false at the start and after a batch without a success, until a message succeeds. The brake counts requests, so a bad
	// release could otherwise fail FORWARD_BRAKE_AFTER whole batches.
	proven     atomic.Bool
	understood atomic.Bool // the service has listed a success since the start
	limit      sizeLimit
	refusal    telemetry.Throttle
}

// New takes over the transport of the service, and registers the metrics of batches.
func New(opts Options, metrics promauto.Factory) *Handler {
	f := &opts.Cfg.Forward
	h := &Handler{Options: opts, limit: sizeLimit{most: f.Batch, current: f.Batch, quick: f.Timeout / 2}}
	h.transport = newTransport(h.Service.Transport, h.Cfg.Name, h.noteRequest, metrics)
	h.Service.Transport = h.transport
	return h
}

// Handle implements delivery.Handler.
func (h *Handler) Handle(a *delivery.Attempt) message.Next {
	m := a.Message
	s := &seat{Handler: h, attempt: a, wake: make(chan struct{}, 1)}
	m.Alone = m.Alone || m.DeadID() != "" || m.Unclaimed.Attempts > 0
	if !m.Alone { // now, because a waiting message may shed its body
		s.size = entrySize(m)
		m.Alone = s.size > maxBytes
	}
	return a.Run(s)
}

// entrySize estimates the bytes that a message takes up in the list.
func entrySize(m *message.Message) int {
	const memberNames = 150
	properties := len(m.ID.Value) + len(m.Exchange) + len(m.RoutingKey) + len(m.MessageId) + len(m.CorrelationId) + len(m.Type) +
		len(m.AppId) + len(m.ReplyTo) + len(m.ContentType) + len(m.ContentEncoding)
	return memberNames + properties + republish.TableSize(m.Headers) + batchcodec.BodySize(m.Body)
}

// lead waits for a slot as the first of a line, and leaves the line. It returns the slot, unless that has passed to a batch.
func (h *Handler) lead(l *line, s *seat, waitingSince time.Time) (delivery.Slot, error) {
	ctx, cancel := h.limitWait(s.attempt, waitingSince)
	defer cancel()
	slot, err := h.Limiter.Acquire(ctx, waitingSince)
	if err != nil {
		l.leave(s)
		return nil, err
	}
	if l == &h.alone || h.sendsSingly() {
		l.leave(s)
		return &slot, nil
	}
	runtime.Gosched() // deliveries that have arrived together reach the line
	b := l.gather(s, h.limit.get(), func(seats int) *departure { return newDeparture(h, slot, seats) })
	if b == nil {
		return &slot, nil
	}
	abortCtx := s.attempt.AbortCtx
	h.Handlers.Go(func() { b.run(abortCtx) })
	return s, nil
}

// limitWait sets no limit under ORDERING, where a message cannot move.
func (h *Handler) limitWait(a *delivery.Attempt, waitingSince time.Time) (context.Context, context.CancelFunc) {
	if h.Cfg.Ordering.Enabled() {
		return a.DrainCtx, func() {}
	}
	left := max(maxInHand-time.Since(a.Message.Received), minSlotWait-time.Since(waitingSince))
	return context.WithTimeoutCause(a.DrainCtx, left, flow.ErrHeldTooLong)
}

// sendsSingly keeps a wrong setting, a bad release or an outage from touching many messages.
func (h *Handler) sendsSingly() bool { return !h.proven.Load() || !h.Limiter.AtFullSpeed() }

// noteRequest lets successes restore batches. It is told of lone messages too.
func (h *Handler) noteRequest(each []forward.Result, took time.Duration) {
	if slices.ContainsFunc(each, isDone) {
		h.proven.Store(true)
		h.understood.Store(true)
	}
	if !mostlyFailed(each) {
		h.limit.grow(len(each), took)
	}
}

// Run has nothing to do: each batch has its own goroutine.
func (*Handler) Run(_, _ context.Context) {}

// AddStatus adds the batches' part of /status.
func (h *Handler) AddStatus(s *status.Queue) {
	s.Batches = &status.Batches{
		Limit: h.Cfg.Forward.Batch, Requests: h.transport.requests.Load(), Messages: h.transport.messages.Load(), Singly: h.sendsSingly(),
	}
	if limit := h.limit.get(); limit < s.Batches.Limit {
		s.Batches.LoweredTo = limit
	}
	if s.Brake != nil && !h.understood.Load() && s.Brake.Hint != batchcodec.Remedy {
		brake := *s.Brake
		brake.Hint = batchcodec.OrUnset + brake.Hint
		s.Brake = &brake
	}
}
