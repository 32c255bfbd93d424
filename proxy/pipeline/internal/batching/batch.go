package batching

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/batchcodec"
	"rabbitonce/proxy/pipeline/internal/service"
)

// boardingTime is how long the first claim of a batch waits for the others. It is part of the second that a claim allows before its POST.
const boardingTime = 250 * time.Millisecond

// departure is one batch. It owns a worker slot.
type departure struct {
	*Handler
	slot     flow.Slot
	complete chan struct{} // closed when no seat is open
	lastCall *time.Timer   // runs from the first boarding

	mu     sync.Mutex
	open   int // seats that have neither boarded nor been given up
	aboard []*seat
	left   bool
}

func newDeparture(h *Handler, slot flow.Slot, seats int) *departure {
	b := &departure{
		Handler: h, slot: slot, complete: make(chan struct{}), lastCall: time.NewTimer(boardingTime), open: seats, aboard: make([]*seat, 0, seats),
	}
	b.lastCall.Stop()
	return b
}

// board waits for the seat's result, and reports whether its message was sent.
func (b *departure) board(s *seat) (sent bool) {
	b.mu.Lock()
	if b.left {
		b.mu.Unlock()
		return false
	}
	if b.aboard = append(b.aboard, s); len(b.aboard) == 1 {
		b.lastCall.Reset(boardingTime)
	}
	b.closeSeatLocked()
	b.mu.Unlock()
	<-s.wake
	return s.sent
}

func (b *departure) giveUp() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closeSeatLocked()
}

func (b *departure) closeSeatLocked() {
	if b.open--; b.open == 0 {
		close(b.complete)
	}
}

// run sends the batch when its seats are settled, and hands each message its result.
func (b *departure) run(abortCtx context.Context) {
	seats := b.awaitSeats(abortCtx)
	if len(seats) > 0 {
		b.send(abortCtx, seats)
	}
	b.slot.Release()
	for _, s := range seats {
		s.wake <- struct{}{}
	}
}

// awaitSeats returns those that may be sent now, in the order of their delivery, and sends the others back.
func (b *departure) awaitSeats(abortCtx context.Context) []*seat {
	defer b.lastCall.Stop()
	select {
	case <-b.complete:
	case <-b.lastCall.C:
	}
	b.mu.Lock()
	b.left = true
	b.mu.Unlock()
	heldBack := b.slot.Admit(abortCtx) != nil
	seats := b.aboard[:0]
	for _, s := range b.aboard {
		if s.sent = !heldBack && s.attempt.MaySend(); s.sent {
			seats = append(seats, s)
		} else {
			s.wake <- struct{}{}
		}
	}
	slices.SortFunc(seats, func(x, y *seat) int { return cmp.Compare(x.attempt.Message.DeliveryTag, y.attempt.Message.DeliveryTag) })
	return seats
}

// send makes the request, and tells the probe for outages and the brake of it, once.
func (b *departure) send(abortCtx context.Context, seats []*seat) {
	passengers := make([]service.Passenger, len(seats))
	for i, s := range seats {
		passengers[i] = service.Passenger{Message: s.attempt.Message, Request: s.request}
	}
	b.slot.StartRequest()
	began := time.Now()
	whole, each := b.Service.PostTogether(abortCtx, passengers, b.transport.send)
	cause := b.Outages.Explain(seats[0].attempt.DrainCtx, unlessUnlisted(whole, each), began)
	for i, s := range seats {
		s.result, s.cause = each[i], cause
	}
	best := max(slices.IndexFunc(each, isDone), 0)
	if whole.Outcome == forward.Done { // otherwise the brake needs the status, by which a service asks to slow down
		whole = each[best]
	}
	if !isDone(whole) {
		b.proven.Store(false)
	}
	if !cause.IsOutage() {
		if len(each) > 1 && mostlyFailed(each) && whole.Outcome != forward.Unreachable {
			b.limit.halve(len(each))
		}
		b.Limiter.RecordResponseTo(passengers[best].Message.Shape, whole, began)
	}
	if errors.Is(each[0].Err, batchcodec.ErrRefused) {
		b.logRefusal(whole.Status, len(seats))
	}
}

func (b *departure) logRefusal(status, messages int) {
	hint := "the service has answered with Delivery-Action: look at its log"
	if status == http.StatusRequestEntityTooLarge {
		hint = "let the web server accept 1 MB, or lower FORWARD_BATCH"
	}
	if suppressed, ok := b.refusal.Admit(time.Now()); ok {
		b.Log.Warn("the service refused a batch: its messages are sent again one by one", "status", status, "messages", messages,
			"others_since_last_line", suppressed, "hint", hint)
	}
}

// unlessUnlisted returns the result of the request. If its answer lists no outcome at all, it returns that of a message, which is unknown.
func unlessUnlisted(whole forward.Result, each []forward.Result) forward.Result {
	for _, res := range each {
		if !errors.Is(res.Err, batchcodec.ErrNotListed) {
			return whole
		}
	}
	return each[0]
}

func isDone(res forward.Result) bool { return res.Outcome == forward.Done }

func mostlyFailed(each []forward.Result) bool {
	failed := 0
	for _, res := range each {
		if !isDone(res) {
			failed++
		}
	}
	return 2*failed > len(each)
}
