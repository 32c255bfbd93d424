package batching

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/service"
)

const minFlushDelay = 250 * time.Millisecond

// flushDelay returns how long the first entry of a batch waits for the claims of the other entries. Those may have to
// wait for one round trip to the store, and then make their own. The delay is part of the slack in a claim's deadline.
func flushDelay(latency dedup.Latency) time.Duration {
	return max(minFlushDelay, 2*latency.Slowest)
}

// batch collects the entries of one request, and sends it. It owns a worker slot.
type batch struct {
	handler    *Handler
	slot       flow.Slot
	complete   chan struct{} // closed when no entry is pending
	flushTimer *time.Timer   // starts when the first entry is added

	mu      sync.Mutex
	pending int // entries that have neither been added nor dropped out
	entries []*entry
	flushed bool // no more entries can be added
}

// newBatch returns a batch that expects size entries.
func newBatch(handler *Handler, slot flow.Slot, size int) *batch {
	flushTimer := time.NewTimer(minFlushDelay)
	flushTimer.Stop() // add starts it

	return &batch{
		handler:    handler,
		slot:       slot,
		complete:   make(chan struct{}),
		flushTimer: flushTimer,
		pending:    size,
		entries:    make([]*entry, 0, size),
	}
}

// add adds a claimed entry to the batch. It returns false if the batch has already been flushed.
func (b *batch) add(e *entry) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.flushed {
		return false
	}

	b.entries = append(b.entries, e)
	if len(b.entries) == 1 {
		latency := dedup.LatencyOf(b.handler.Records.Store)
		b.flushTimer.Reset(flushDelay(latency)) // the delay runs from the first entry
	}

	b.decrementPendingLocked()
	return true
}

// dropOut tells the batch that one of its pending entries will not be added.
func (b *batch) dropOut() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.decrementPendingLocked()
}

// decrementPendingLocked notes that one entry is no longer pending. The last entry completes the batch.
func (b *batch) decrementPendingLocked() {
	b.pending--
	if b.pending == 0 {
		close(b.complete)
	}
}

// run waits for the entries, sends them, and wakes each entry to record its result.
func (b *batch) run(abortCtx context.Context) {
	b.awaitFlush()

	entries := b.selectSendable(abortCtx)
	if len(entries) > 0 {
		b.send(abortCtx, entries)
	}
	b.slot.Release()

	for _, e := range entries {
		e.wake <- struct{}{}
	}
}

// awaitFlush waits until the batch is complete or its flush timer fires. Afterwards no entry can be added.
func (b *batch) awaitFlush() {
	defer b.flushTimer.Stop()

	select {
	case <-b.complete:
	case <-b.flushTimer.C:
	}

	b.mu.Lock()
	b.flushed = true
	b.mu.Unlock()
}

// selectSendable waits until the limiter admits the request, and returns the entries that may still be sent, in the
// order of their delivery. It wakes the other entries, which then release their claims.
func (b *batch) selectSendable(abortCtx context.Context) []*entry {
	admitErr := b.slot.Admit(abortCtx)

	sendable := b.entries[:0] // filters in place
	for _, e := range b.entries {
		e.sent = admitErr == nil && e.attempt.MaySend()
		if e.sent {
			sendable = append(sendable, e)
		} else {
			e.wake <- struct{}{}
		}
	}

	slices.SortFunc(sendable, func(x, y *entry) int {
		return cmp.Compare(x.attempt.Message.DeliveryTag, y.attempt.Message.DeliveryTag)
	})
	return sendable
}

// send makes the request, and gives each entry its result. The outage detection and the brake see the batch as one
// request.
func (b *batch) send(abortCtx context.Context, entries []*entry) {
	h := b.handler

	requests := make([]service.BatchEntry, len(entries))
	for i, e := range entries {
		requests[i] = service.BatchEntry{Message: e.attempt.Message, Request: e.request}
	}

	b.slot.StartRequest()
	began := time.Now()
	overall, results := h.Service.PostBatch(abortCtx, requests, h.Transport.send)

	drainCtx := entries[0].attempt.DrainCtx // a pause or shutdown ends any probe that Explain makes
	cause := h.Outages.Explain(drainCtx, resultForOutages(overall, results), began)
	for i, e := range entries {
		e.result = results[i]
		e.cause = cause
	}

	representative, index := resultForBrake(overall, results)
	if !isDone(representative) {
		h.Transport.serviceHealthy.Store(false) // messages are sent alone until a message succeeds
	}
	if !cause.IsOutage() { // an outage says nothing about the batch's size or its messages
		if shouldShrink(representative, results) {
			h.Transport.limit.halve(len(results))
		}
		h.Limiter.RecordAttempt(entries[index].attempt.ForBrake, representative, began)
	}

	batchRefused := results[0].Why == forward.WhyBatchRefused // a refusal is the same for every message
	if batchRefused {
		b.logRefusal(representative.Status, len(entries))
	}
}

// logRefusal warns that the service has refused a whole batch. The warnings are throttled.
func (b *batch) logRefusal(status, messages int) {
	hint := "the service has answered with Delivery-Action: look at its log"
	if status == http.StatusRequestEntityTooLarge {
		hint = "let the web server accept 1 MB, or lower FORWARD_BATCH"
	}

	suppressed, mayLog := b.handler.refusalLog.Admit()
	if mayLog {
		b.handler.Log.Warn("the service refused a batch: its messages are sent again one by one",
			"status", status, "messages", messages, "others_since_last_line", suppressed, "hint", hint)
	}
}

// resultForOutages returns the result that represents a batch in the outage detection. That is the overall result of
// the request, unless its answer lists no message at all. Then it is the first message's result, an unknown outcome.
func resultForOutages(overall forward.Result, results []forward.Result) forward.Result {
	for _, result := range results {
		if result.Why != forward.WhyNotListed {
			return overall
		}
	}
	return results[0]
}

// resultForBrake chooses one message to represent a batch for the brake, and returns its result and index. It chooses
// the first message that succeeded. If none did, it chooses the first message.
func resultForBrake(overall forward.Result, results []forward.Result) (result forward.Result, index int) {
	index = slices.IndexFunc(results, isDone)
	if index < 0 {
		index = 0
	}

	if !isDone(overall) {
		return overall, index // the whole request failed, and its status may ask the brake to slow down
	}
	return results[index], index
}

// shouldShrink reports whether a batch of several messages has reached the service and mostly failed.
func shouldShrink(representative forward.Result, results []forward.Result) bool {
	return len(results) > 1 && mostlyFailed(results) && representative.Outcome != forward.Unreachable
}

func isDone(result forward.Result) bool { return result.Outcome == forward.Done }

// mostlyFailed reports whether more than half of the messages did not succeed.
func mostlyFailed(results []forward.Result) bool {
	failed := 0
	for _, result := range results {
		if !isDone(result) {
			failed++
		}
	}

	return failed > len(results)/2
}
