package telemetry

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/status"
)

const (
	// maxRecentFailures is how many unfinished messages a replica remembers for each queue, until it restarts. They are kept in memory
	// because reading the queue would count as deliveries, and scanning Redis would slow claims.
	maxRecentFailures = 100
	// OverdueAfter is how long past its due time a retry is still expected here. After that, another replica may have processed it.
	OverdueAfter = 30 * time.Second
)

// Failures keeps the latest failure of each record key.
type Failures struct {
	unlisted atomic.Int64
	nonEmpty atomic.Bool // lets successes skip the lock
	mu       sync.Mutex
	all      map[string]status.RecentFailure
}

// Add lists a message that is retried after delay.
func (r *Failures) Add(m *message.Message, attempts int, why failure.Failure, response []byte, delay time.Duration) {
	key := m.Key
	if key == "" {
		r.unlisted.Add(1)
		return
	}
	if why.Reason == dedup.ReasonConflict {
		key += " conflict" // the success of the other message with this ID must not remove the entry
	}
	f := status.RecentFailure{ID: m.LogID(), At: time.Now().UTC(), Attempts: attempts, Why: why.String(), Failure: why}
	f.Response = answer.FirstLine(string(response))
	if delay > 0 {
		f.Next = new(f.At.Add(delay))
	}
	r.put(key, f)
}

// AddDeadLetter lists a message that is not retried.
func (r *Failures) AddDeadLetter(m *message.Message, l message.DeadLetter, kind failure.Kind) {
	r.Add(m, l.Attempts, failure.Failure{Kind: kind, Reason: l.Reason, Status: l.Status}, l.Response, 0)
}

// Unlisted counts the dead letters that cannot be listed, because they have no ID.
func (r *Failures) Unlisted() int64 { return r.unlisted.Load() }

func (r *Failures) put(key string, f status.RecentFailure) {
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

// Forget removes the entry of a key.
func (r *Failures) Forget(key string) {
	if !r.nonEmpty.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, key)
	r.nonEmpty.Store(len(r.all) > 0)
}

// List returns all, newest first.
func (r *Failures) List() []status.RecentFailure {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.AppendSeq([]status.RecentFailure{}, maps.Values(r.all)) // never null in JSON
	sort.Slice(all, func(i, j int) bool {
		return cmp.Or(all[j].At.Compare(all[i].At), cmp.Compare(all[i].ID, all[j].ID)) < 0
	})
	return all
}

// Due counts the messages whose retry is expected here.
func (r *Failures) Due(now time.Time) (retrying, unclaimable int) {
	for _, f := range r.List() {
		switch {
		case f.Next == nil || now.After(f.Next.Add(OverdueAfter)):
		case f.Failure.Kind == failure.ForeignKey:
			unclaimable++
		default:
			retrying++
		}
	}
	return retrying, unclaimable
}
