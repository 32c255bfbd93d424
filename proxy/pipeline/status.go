package pipeline

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// Status returns the queue's part of /status.
func (q *Queue) Status() status.Queue {
	d, requests := q.Dependencies(), q.Requests().List()
	s := status.Queue{
		Name: q.cfg.Name, DeadLetterQueue: q.cfg.DeadLetterQueue, Prefetch: q.cfg.Prefetch, Concurrency: q.cfg.Forward.Concurrency,
		Consumer: d.Consumer.Status(), Service: d.Service.Status(), DeadLetters: d.DeadLetters.Status(), WaitQueues: d.WaitQueues.Status(),
		Paused: q.pause.Status(), Brake: q.limiter.Brake(), Hint: q.limiter.Hint(), GoesOnWithoutStore: q.recorder.storeOptional,
		InFlight: int64(len(requests)), Waiting: q.delayer.waiting.Load(), Advice: q.journal.advisor.advice(),
		Counts: q.Counts().ByName(), Reasons: map[string]uint64{}, Warnings: q.broker.Warnings(), Jobs: q.work.status(),
	}
	for reason, counter := range q.journal.metrics.deadLetters {
		s.Reasons[reason.String()] = counter.Load()
	}
	if len(requests) > 0 {
		s.Oldest = &requests[0].Since
	}
	if table := q.service.table; table != nil {
		s.Table = table.Status()
	}
	s.Refused = answer.ErrText(q.guard.OrderingRefusal())
	if memory := q.deadLetters.oversized.waits.Status(); !memory.Up && len(s.Paused) == 0 {
		s.Memory = &memory
	}
	s.SetAside = q.deadLetters.oversized.count()
	s.Retrying, s.Unclaimable = q.journal.failures.due(time.Now())
	return s
}

// Dependencies are what a queue needs besides the store.
type Dependencies struct{ Consumer, Service, DeadLetters, WaitQueues *flow.Dependency }

// Dependencies returns the queue's dependencies.
func (q *Queue) Dependencies() Dependencies {
	return Dependencies{q.consumer, q.service.gate.Dependency, q.deadLetters.dependency, q.delayer.dependency}
}

// Losses describes the wait and dead-letter queues that disappeared with messages in them.
func (q *Queue) Losses() []string { return q.broker.Losses() }

// Counts returns the totals since the start.
func (q *Queue) Counts() status.Counts { return q.work.addCounts(q.journal.metrics.counts()) }

// Requests returns the POSTs in flight.
func (q *Queue) Requests() *Requests { return &q.service.inFlight }

// MissingIDDeadLetters counts the dead letters that [Queue.RecentFailures] cannot list, because they have no ID.
func (q *Queue) MissingIDDeadLetters() int64 { return q.journal.missingID.Load() }

// RecentFailures lists the messages whose last attempt in this process did not succeed, newest first.
func (q *Queue) RecentFailures() []status.RecentFailure {
	all := q.journal.failures.list()
	for i, f := range all {
		if f.Next != nil {
			all[i].Next = new(q.limiter.NextAttempt(*f.Next))
		}
	}
	return all
}

// Request is a POST in flight.
type Request struct {
	ID      string
	Since   time.Time
	Attempt int
	index   int // in Requests.all
}

// Requests is a set of POSTs in flight, which shows an operator what hangs. It is safe for concurrent use.
type Requests struct {
	mu  sync.Mutex
	all []*Request
}

// Add adds a request, which must not change until it is removed.
func (s *Requests) Add(r *Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.index = len(s.all)
	s.all = append(s.all, r)
}

// Remove removes a request that was added.
func (s *Requests) Remove(r *Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := len(s.all) - 1
	s.all[r.index] = s.all[last]
	s.all[r.index].index = r.index
	s.all = slices.Delete(s.all, last, last+1)
}

// List returns the requests, oldest first.
func (s *Requests) List() []status.InFlightRequest {
	s.mu.Lock()
	all := make([]status.InFlightRequest, len(s.all))
	for i, r := range s.all {
		all[i] = status.InFlightRequest{ID: ShortID(r.ID), Since: r.Since.UTC(), Attempt: r.Attempt}
	}
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b status.InFlightRequest) int { return a.Since.Compare(b.Since) })
	return all
}

const (
	maxRecentFailures = 100
	// overdueAfter is how long past its due time a retry is still expected here. After that, another replica may have processed it.
	overdueAfter = 30 * time.Second
)

// recentFailures keeps the latest failure per record key.
type recentFailures struct {
	nonEmpty atomic.Bool // lets successes skip the lock
	mu       sync.Mutex
	all      map[string]status.RecentFailure
}

func (r *recentFailures) put(key string, f status.RecentFailure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = map[string]status.RecentFailure{}
	}
	if _, known := r.all[key]; !known && len(r.all) >= maxRecentFailures {
		var oldest string
		for k, other := range r.all {
			if oldest == "" || other.At.Before(r.all[oldest].At) {
				oldest = k
			}
		}
		delete(r.all, oldest)
	}
	r.all[key] = f
	r.nonEmpty.Store(true)
}

func (r *recentFailures) forget(key string) {
	if !r.nonEmpty.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, key)
	r.nonEmpty.Store(len(r.all) > 0)
}

func (r *recentFailures) list() []status.RecentFailure {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.AppendSeq([]status.RecentFailure{}, maps.Values(r.all)) // never null in JSON
	slices.SortFunc(all, func(a, b status.RecentFailure) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.ID, b.ID)) })
	return all
}

// due counts the messages whose retry is expected here.
func (r *recentFailures) due(now time.Time) (retrying, unclaimable int) {
	for _, f := range r.list() {
		switch {
		case f.Next == nil || now.After(f.Next.Add(overdueAfter)):
		case f.Why == status.ForeignKey:
			unclaimable++
		default:
			retrying++
		}
	}
	return retrying, unclaimable
}
