package dedup

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	batchSize    = 128                   // bounds how long a batch blocks the store's other clients
	batchTimeout = 3 * time.Second       // covers waiting for a connection, dialing, writing and reading
	slowAfter    = 25 * time.Millisecond // how long pending requests wait for a batch in flight
	maxInFlight  = 3                     // concurrent batches, and so connections
	linger       = time.Second           // how long an idle worker waits for another batch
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

func failAll(batch []*request, err error) {
	for _, r := range batch {
		r.reply, r.err = reply{}, err
	}
}

// batcher lets concurrent operations share round trips (group commit). A request is sent at once if no batch is in flight.
// Otherwise it waits until that batch returns, but at most slowAfter, so that one slow batch does not block the others.
//
// The auto-pipelining of go-redis is no substitute: it cannot send one WAIT for a batch, or withdraw a call that is not sent yet.
// The cost of the batcher is a goroutine switch for an operation that comes alone.
//
// Workers are reused, because a new goroutine spends more on growing its stack than on a single operation.
type batcher struct {
	backend  backend
	workers  sync.WaitGroup
	wakeup   chan struct{} // one value wakes one idle worker
	closed   chan struct{}
	requests sync.Pool // a request that was cancelled or timed out is never reused

	mu       sync.Mutex
	pending  []*request
	slow     *time.Timer // set while requests wait behind a batch
	inFlight int         // busy workers
	idle     int         // idle workers for which no wakeup was sent
}

func newBatcher(b backend) *batcher {
	return &batcher{
		backend: b, wakeup: make(chan struct{}, maxInFlight), closed: make(chan struct{}),
		requests: sync.Pool{New: func() any { return &request{done: make(chan struct{}, 1)} }},
	}
}

// start submits an operation for await.
func (b *batcher) start(ctx context.Context, op operation) (*request, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	r := b.requests.Get().(*request)
	r.op = op
	return r, b.submit(r)
}

func (b *batcher) await(ctx context.Context, r *request) (reply, error) {
	select {
	case <-r.done:
		defer b.recycle(r)
		return r.reply, r.err
	case <-ctx.Done():
		b.cancel(r)
		return reply{}, context.Cause(ctx)
	}
}

func (b *batcher) recycle(r *request) {
	*r = request{done: r.done}
	b.requests.Put(r)
}

// submit queues a request. Unless it returns an error, a worker completes the request later.
func (b *batcher) submit(r *request) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case <-b.closed:
		return ErrClosed
	default:
	}
	b.pending = append(b.pending, r)
	if b.inFlight == 0 {
		b.startWorkerLocked()
	} else if b.slow == nil {
		b.slow = time.AfterFunc(slowAfter, b.overtake)
	}
	return nil
}

// cancel removes a request if it has not been sent yet. A removed request never completes.
func (b *batcher) cancel(r *request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.Index(b.pending, r); i >= 0 {
		b.pending = slices.Delete(b.pending, i, i+1)
	}
}

// overtake sends the requests that wait behind a slow batch.
func (b *batcher) overtake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slow = nil
	if len(b.pending) == 0 {
		return
	}
	if b.inFlight < maxInFlight {
		b.startWorkerLocked()
	}
	b.slow = time.AfterFunc(slowAfter, b.overtake)
}

func (b *batcher) startWorkerLocked() {
	b.inFlight++
	if b.idle > 0 {
		b.idle--
		b.wakeup <- struct{}{}
		return
	}
	b.workers.Go(b.work)
}

// work runs batches until none has come for a while.
func (b *batcher) work() {
	timer := time.NewTimer(linger)
	defer timer.Stop()
	for {
		for batch := b.nextBatch(nil); len(batch) > 0; batch = b.nextBatch(batch) {
			b.runBatch(batch)
		}
		timer.Reset(linger)
		select {
		case <-b.wakeup:
			continue
		case <-timer.C:
		case <-b.closed:
		}
		if b.retireWorker() {
			return
		}
		<-b.wakeup
	}
}

// nextBatch takes pending requests, or marks the worker idle if there are none. It reuses the buffer of the previous batch.
func (b *batcher) nextBatch(previous []*request) []*request {
	runtime.Gosched() // on a busy processor more requests are about to join. Without them, the benchmark is 8% slower
	clear(previous)
	b.mu.Lock()
	defer b.mu.Unlock()
	batch := b.pending
	if len(batch) > batchSize {
		b.pending = slices.Clone(batch[batchSize:])
		return batch[:batchSize:batchSize]
	}
	b.pending = previous[:0]
	if b.slow != nil {
		b.slow.Stop()
		b.slow = nil
	}
	if len(batch) == 0 {
		b.inFlight--
		b.idle++
	}
	return batch
}

// retireWorker removes an idle worker. It returns false if a wakeup for the worker was already sent.
func (b *batcher) retireWorker() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.idle == 0 {
		return false
	}
	b.idle--
	return true
}

func (b *batcher) runBatch(batch []*request) {
	ctx, cancel := context.WithTimeout(context.Background(), batchTimeout)
	defer cancel()
	b.backend.run(ctx, batch)
	for _, r := range batch {
		if r.onDone != nil {
			r.onDone(r)
		} else {
			r.done <- struct{}{}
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

// doAll runs operations in shared round trips.
func (b *batcher) doAll(ctx context.Context, ops []operation) ([]reply, []error) {
	replies, errs, requests := make([]reply, len(ops)), make([]error, len(ops)), make([]*request, len(ops))
	for i := range ops {
		requests[i], errs[i] = b.start(ctx, ops[i])
	}
	for i := range ops {
		if errs[i] == nil {
			replies[i], errs[i] = b.await(ctx, requests[i])
		}
	}
	return replies, errs
}
