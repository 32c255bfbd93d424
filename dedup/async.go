package dedup

import (
	"context"
	"sync"
	"time"

	"rabbitonce/dedup/id"
)

// SucceedThen is an asynchronous Succeed for the holder of a lease. It calls then exactly once: with the result, or with
// context.DeadlineExceeded up to a tenth after the timeout. then must not block.
func (s *Store) SucceedThen(l *Lease, status int, fp id.Fingerprint, timeout time.Duration, then func(error)) {
	r := s.batcher.requests.Get().(*request)
	r.op, r.onDone = success(l.key, status, fp, l.retention), s.async.onDone
	if lost := l.beginEnd(FoundDone); !lost && !l.reports { // a report may have changed the record
		r.op.created = l.created
	}
	s.async.add(r, timeout, then)
	if err := s.batcher.submit(r); err != nil {
		s.async.complete(r, err)
	}
}

// asyncRequests tracks the requests that no goroutine waits for, and times them out with one shared timer.
type asyncRequests struct {
	store  *Store
	onDone func(*request) // allocated once for all requests

	mu        sync.Mutex
	callbacks map[*request]callback // the goroutine that removes an entry calls it
	scheduled bool                  // expire will run
}

type callback struct {
	then     func(error)
	deadline time.Time
}

func newAsyncRequests(s *Store) *asyncRequests {
	a := &asyncRequests{store: s, callbacks: map[*request]callback{}}
	a.onDone = func(r *request) {
		if a.complete(r, r.err) {
			s.batcher.recycle(r)
		}
	}
	return a
}

func (a *asyncRequests) add(r *request, timeout time.Duration, then func(error)) {
	c := callback{then, time.Now().Add(timeout)}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.callbacks[r] = c
	a.scheduleLocked(timeout / 10)
}

func (a *asyncRequests) scheduleLocked(interval time.Duration) {
	if !a.scheduled && len(a.callbacks) > 0 {
		a.scheduled = true
		time.AfterFunc(interval, func() { a.expire(interval) })
	}
}

// complete calls the request's callback. It returns false if the request has already timed out.
func (a *asyncRequests) complete(r *request, err error) bool {
	a.mu.Lock()
	c, ok := a.callbacks[r]
	delete(a.callbacks, r)
	a.mu.Unlock()
	if ok {
		a.notify(r, c, err)
	}
	return ok
}

// expire fails the requests that have timed out. It removes them first: otherwise one could complete and be reused for
// another operation before it is cancelled here.
func (a *asyncRequests) expire(interval time.Duration) {
	expired := map[*request]callback{}
	a.mu.Lock()
	for r, c := range a.callbacks {
		if !time.Now().Before(c.deadline) {
			expired[r] = c
			delete(a.callbacks, r)
		}
	}
	a.scheduled = false
	a.scheduleLocked(interval)
	a.mu.Unlock()
	for r, c := range expired {
		a.store.batcher.cancel(r)
		a.notify(r, c, context.DeadlineExceeded)
	}
}

func (a *asyncRequests) notify(r *request, c callback, err error) {
	a.store.metrics.count(r.op.kind, err)
	if err = r.op.wrapError(err); err == nil {
		_, err = r.reply.settlement(r.op.kind)
	}
	c.then(err)
}
