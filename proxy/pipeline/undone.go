package pipeline

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/status"
)

// mostUndone is how many messages of a queue are remembered, the latest.
const mostUndone = 100

// undone are the latest messages of a queue that did not end done when they were last tried, for a person who knows that
// something is stuck and not what. They are this process's own and in memory. The zero value is ready; it is safe for concurrent use.
type undone struct {
	some atomic.Bool // read without the lock by each message that ends done

	Nameless atomic.Int64 // dead letters of messages without an ID, since the start

	mu  sync.Mutex
	all map[string]status.RecentFailure // by key of the record
}

// note remembers a message in place of what was known of it.
func (t *undone) note(key string, latest status.RecentFailure) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, known := t.all[key]; !known && len(t.all) >= mostUndone {
		var oldest string
		for k, one := range t.all {
			if oldest == "" || one.At.Before(t.all[oldest].At) {
				oldest = k
			}
		}
		delete(t.all, oldest)
	}
	if t.all == nil {
		t.all = map[string]status.RecentFailure{}
	}
	t.all[key] = latest
	t.some.Store(true)
}

// over forgets a message that is done.
func (t *undone) over(key string) {
	if !t.some.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.all, key)
	t.some.Store(len(t.all) > 0)
}

// overdue is how long after its time a message is expected here yet: later it may be with another replica, and done.
const overdue = 30 * time.Second

// due counts the messages that are to be tried again here; foreign are those of them that cannot be claimed.
func (t *undone) due(now time.Time) (retrying, foreign int) {
	if !t.some.Load() {
		return 0, 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, one := range t.all {
		switch {
		case one.Next == nil || now.After(one.Next.Add(overdue)):
		case one.Why == status.ForeignKey:
			foreign++
		default:
			retrying++
		}
	}
	return retrying, foreign
}

// list has the latest first.
func (t *undone) list() []status.RecentFailure {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]status.RecentFailure, 0, len(t.all))
	for _, one := range t.all {
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b status.RecentFailure) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.ID, b.ID)) })
	return all
}

// notDone notes why a message is not done, and when it is tried again; 0 is never. Of those without an ID, which nothing tells
// apart, the dead letters are counted.
func (q *Queue) notDone(key string, m *Message, attempts int, why string, pause time.Duration) {
	if key == "" {
		q.Undone.Nameless.Add(1)
		return
	}
	now := time.Now().UTC()
	latest := status.RecentFailure{ID: m.logID(), At: now, Attempts: attempts, Why: why}
	if pause > 0 {
		next := now.Add(pause)
		latest.Next = &next
	}
	q.Undone.note(key, latest)
}

// RecentFailures are the messages that are not done, each with its next try as it will be.
func (q *Queue) RecentFailures() []status.RecentFailure {
	all := q.Undone.list()
	for i, one := range all {
		if one.Next != nil {
			next := q.nextTry(*one.Next)
			all[i].Next = &next
		}
	}
	return all
}

// nextTry is when a message that is due then is tried again: the brake may hold it back.
func (q *Queue) nextTry(due time.Time) time.Time {
	if brake, _ := q.Throttle.State(); brake != nil && brake.Until.After(due) {
		return brake.Until.UTC()
	}
	return due
}
