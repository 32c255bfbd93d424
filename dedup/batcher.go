package dedup

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	batchSize         = 128                   // bounds how long a batch blocks the store's other clients
	slowAfter         = 25 * time.Millisecond // how long pending requests wait for a batch in flight
	maxInFlight       = 3                     // concurrent batches, and so connections
	workerIdleTimeout = time.Second           // how long an idle worker waits for another batch
)

// request is an operation on its way through the batcher.
type request struct {
	op         operation
	payload    string // Redis: the script's argument, or the record to SET
	payloadEnd int    // where payload ends in the buffer of its batch
	reply      reply
	err        error

	// Once reply and err are set, the batcher calls onDone or, if that is nil, sends to done.
	onDone func(*request)
	done   chan struct{} // capacity 1
}

// failAll gives every request of a batch the same error, and discards any reply.
func failAll(batch []*request, err error) {
	for _, req := range batch {
		req.fail(err)
	}
}

// fail sets the request's error, and discards any reply.
func (r *request) fail(err error) {
	r.reply = reply{}
	r.err = err
}

// batcher lets concurrent operations share round trips (group commit). A request is sent at once if no batch is in
// flight. Otherwise it waits until that batch returns, but at most maxWait (unless maxInFlight batches are running),
// so that one slow batch does not block the others. If more requests wait than fit into a batch, claims go last.
// batcher_pacing.go adapts the waits and sizes to a slow store.
//
// The auto-pipelining of go-redis is no substitute: it cannot send one WAIT for a batch, or withdraw a call that is not
// sent yet. The cost of the batcher is a goroutine switch for an operation that comes alone.
//
// Workers are reused, because a new goroutine spends more on growing its stack than on a single operation.
type batcher struct {
	backend     backend
	timeout     time.Duration // of one batch
	errTimeout  error
	workers     sync.WaitGroup
	wakeup      chan struct{} // one value wakes one idle worker
	closed      chan struct{}
	requestPool sync.Pool // a request that was cancelled or timed out is never reused
	latency     latencyMeter

	mu          sync.Mutex
	pending     []*request  // not sent yet
	slowTimer   *time.Timer // set while requests wait behind a batch
	busyWorkers int         // each has one batch in flight
	idleWorkers int         // does not count those for which a wakeup was sent

	// After a large batch has timed out, batches have at most reducedSize requests until reducedUntil. Guarded by mu.
	reducedSize  int
	reducedUntil time.Time
}

func newBatcher(backend backend) *batcher {
	timeout := batchTimeoutOf(backend)

	return &batcher{
		backend:    backend,
		timeout:    timeout,
		errTimeout: timeoutError(timeout),
		wakeup:     make(chan struct{}, maxInFlight),
		closed:     make(chan struct{}),
		requestPool: sync.Pool{
			New: func() any { return &request{done: make(chan struct{}, 1)} },
		},
	}
}

// start submits an operation. Unless it returns an error, pass the request to await for the result.
func (b *batcher) start(ctx context.Context, op operation) (*request, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}

	req := b.newRequest()
	req.op = op
	return req, b.submit(req)
}

// await waits for the result of a request, or until ctx ends. The caller must not use the request afterwards.
func (b *batcher) await(ctx context.Context, req *request) (reply, error) {
	select {
	case <-req.done:
		defer b.recycle(req)
		return req.reply, req.err

	case <-ctx.Done():
		b.cancel(req) // not recycled, because a worker may still write to it
		return reply{}, context.Cause(ctx)
	}
}

// newRequest returns an empty request from the pool.
func (b *batcher) newRequest() *request { return b.requestPool.Get().(*request) }

// recycle empties a completed request and returns it to the pool.
func (b *batcher) recycle(req *request) {
	*req = request{done: req.done}
	b.requestPool.Put(req)
}

// submit queues a request. Unless it returns an error, a worker completes the request later.
func (b *batcher) submit(req *request) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	select {
	case <-b.closed:
		return ErrClosed
	default:
	}

	b.pending = append(b.pending, req)
	if b.busyWorkers == 0 {
		b.startWorkerLocked()
		return nil
	}

	// A busy worker takes the request when its batch returns. The timer limits that wait.
	if b.slowTimer == nil {
		b.slowTimer = time.AfterFunc(b.maxWait(), b.onSlowBatch)
	}
	return nil
}

// cancel removes a request if it has not been sent yet. A removed request never completes.
func (b *batcher) cancel(req *request) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if i := slices.Index(b.pending, req); i >= 0 {
		b.pending = slices.Delete(b.pending, i, i+1)
	}
}

// onSlowBatch starts another worker for the requests that wait behind a slow batch, if maxInFlight allows it.
// It runs again after maxWait as long as requests are pending.
func (b *batcher) onSlowBatch() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.slowTimer = nil
	if len(b.pending) == 0 {
		return
	}

	if b.busyWorkers < maxInFlight {
		b.startWorkerLocked()
	}
	b.slowTimer = time.AfterFunc(b.maxWait(), b.onSlowBatch)
}

// startWorkerLocked wakes an idle worker, or starts a new worker if none is idle.
func (b *batcher) startWorkerLocked() {
	b.busyWorkers++

	if b.idleWorkers > 0 {
		b.idleWorkers--
		b.wakeup <- struct{}{}
		return
	}

	b.workers.Go(b.work)
}

// work is the loop of one worker. It runs batches until it has been idle for too long or the batcher is closed.
func (b *batcher) work() {
	idleTimer := time.NewTimer(workerIdleTimeout)
	defer idleTimer.Stop()

	for {
		batch := b.nextBatch(nil) // no previous batch to reuse
		for len(batch) > 0 {
			b.runBatch(batch)
			batch = b.nextBatch(batch)
		}

		idleTimer.Reset(workerIdleTimeout)
		select {
		case <-b.wakeup:
			continue
		case <-idleTimer.C:
		case <-b.closed:
		}

		retired := b.retireWorker()
		if retired {
			return
		}
		<-b.wakeup // retiring failed because a wakeup was sent meanwhile
	}
}

// nextBatch takes a batch of pending requests. If there are none, it marks the worker idle and returns an empty
// batch. The memory of the worker's previous batch is reused for the requests that arrive next.
func (b *batcher) nextBatch(previous []*request) []*request {
	// On a busy processor more requests are about to join. Without yielding to them, the benchmark is 8% slower.
	runtime.Gosched()
	clear(previous)

	b.mu.Lock()
	defer b.mu.Unlock()

	batch := b.pending
	if size := b.maxBatchSizeLocked(); len(batch) > size {
		ordered := claimsLast(batch)
		b.pending = ordered[size:]
		return slices.Clip(ordered[:size])
	}

	// The batch has every pending request, so none is left waiting.
	b.pending = previous[:0]
	if b.slowTimer != nil {
		b.slowTimer.Stop()
		b.slowTimer = nil
	}

	if len(batch) == 0 {
		b.busyWorkers--
		b.idleWorkers++
	}
	return batch
}

// retireWorker removes an idle worker. It returns false if a wakeup for the worker was already sent.
func (b *batcher) retireWorker() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	// Sending a wakeup lowers the count, so 0 means that every waiting worker has a wakeup coming.
	if b.idleWorkers == 0 {
		return false
	}

	b.idleWorkers--
	return true
}

// runBatch lets the backend execute a batch, and then notifies the submitter of each request.
func (b *batcher) runBatch(batch []*request) {
	sentAt := time.Now()
	ctx, cancel := context.WithDeadlineCause(context.Background(), sentAt.Add(b.timeout), b.errTimeout)
	defer cancel()

	b.backend.run(ctx, batch)
	b.noteDuration(batch, time.Since(sentAt))

	for _, req := range batch {
		req.reply.sentAt = sentAt
		if req.onDone != nil {
			req.onDone(req)
		} else {
			req.done <- struct{}{}
		}
	}
}

// close refuses new requests and waits for the submitted ones, at most batchTimeout per batch.
func (b *batcher) close() {
	b.mu.Lock()
	close(b.closed)
	b.mu.Unlock()
	b.workers.Wait()
}

// doAll returns a reply or an error for each operation. It submits all operations before it waits for any, so that
// they share round trips.
func (b *batcher) doAll(ctx context.Context, ops []operation) ([]reply, []error) {
	requests := make([]*request, len(ops))
	errs := make([]error, len(ops))
	for i := range ops {
		requests[i], errs[i] = b.start(ctx, ops[i])
	}

	replies := make([]reply, len(ops))
	for i := range ops {
		if errs[i] == nil {
			replies[i], errs[i] = b.await(ctx, requests[i])
		}
	}

	return replies, errs
}
