package telemetry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward/errorpage"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/failure"
)

// maxRecentFailures is how many unfinished messages a replica remembers for each queue, until it restarts. They are
// kept in memory because reading the queue would count as deliveries, and scanning Redis would slow claims.
const maxRecentFailures = 100

// conflictSuffix ends the key of a conflict's entry, which the success of the other message with its ID must not remove.
const conflictSuffix = " conflict"

// Failures keeps the latest failure of each record key. It is safe for concurrent use.
type Failures struct {
	unlisted atomic.Int64 // failures of messages without an ID
	nonEmpty atomic.Bool  // lets Forget skip the lock, since every success calls it

	mu    sync.Mutex
	byKey map[string]status.RecentFailure
}

// Add lists a failed message. delay is the time until its retry, or 0 if there is none. A message without an ID is
// only counted.
func (f *Failures) Add(m *message.Message, attempts int, why failure.Failure, response []byte, delay time.Duration) {
	key := m.Key
	if key == "" {
		f.unlisted.Add(1)
		return
	}
	if why.Reason == dedup.ReasonConflict {
		key += conflictSuffix
	}

	entry := status.RecentFailure{
		ID:       m.LogID(),
		At:       time.Now().UTC(),
		Attempts: attempts,
		Why:      why.String(),
		Failure:  why,
		Response: errorpage.Line(string(response)),

		RoutingKey: m.Event.RoutingKey,
		Type:       m.Event.Type,
	}
	if delay > 0 {
		entry.Next = new(entry.At.Add(delay))
	}
	f.put(key, entry)
}

// AddDeadLetter lists a message that is not retried. kind says whether its dead letter has been published yet.
func (f *Failures) AddDeadLetter(m *message.Message, dead message.DeadLetter, kind failure.Kind) {
	why := failure.Failure{Kind: kind, Reason: dead.Reason, Status: dead.Status, InDoubt: dead.InDoubt, WhyUnknown: dead.WhyUnknown}
	f.Add(m, dead.Attempts, why, dead.Response, 0)
}

// Postpone notes that the retry of a listed message is held, and returns after wait. It is then later than the service
// has asked for.
func (f *Failures) Postpone(key string, wait time.Duration, byBrake bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	entry, listed := f.byKey[key]
	if !listed || entry.Next == nil {
		return
	}

	entry.Next = new(time.Now().UTC().Add(wait))
	entry.Failure.Scheduled = false
	entry.Failure.Braked = byBrake
	f.byKey[key] = entry
}

// keepForDuplicate reports whether the listed failure is the one whose retry a duplicate has to wait for. If so, the
// retry is expected at the end of that wait.
func (f *Failures) keepForDuplicate(key string, claim dedup.Claim) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	entry := f.byKey[key]
	isAnswer := entry.Failure.Kind == failure.Request || entry.Failure.Kind == failure.Job
	if !isAnswer || entry.Attempts != claim.Record.Attempts {
		return false
	}

	entry.Next = new(time.Now().UTC().Add(claim.Wait))
	f.byKey[key] = entry
	return true
}

// isScheduled reports whether the service has asked for the wait of a record that is not due yet. A replica that has
// not seen the answer assumes so if every attempt was deferred.
func (f *Failures) isScheduled(key string, record dedup.Record) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	if entry, listed := f.byKey[key]; listed {
		return entry.Failure.Scheduled
	}
	return record.Deferred == record.Attempts
}

// Unlisted returns the number of dead letters that cannot be listed, because they have no ID.
func (f *Failures) Unlisted() int64 { return f.unlisted.Load() }

// put stores the entry of a key. If the list is full, a new key evicts the oldest entry.
func (f *Failures) put(key string, entry status.RecentFailure) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.byKey == nil {
		f.byKey = map[string]status.RecentFailure{}
	}

	_, listed := f.byKey[key]
	if !listed && len(f.byKey) >= maxRecentFailures {
		delete(f.byKey, f.oldestKeyLocked())
	}

	f.byKey[key] = entry
	f.nonEmpty.Store(true)
}

func (f *Failures) oldestKeyLocked() string {
	var oldest string
	for key, entry := range f.byKey {
		if oldest == "" || entry.At.Before(f.byKey[oldest].At) {
			oldest = key
		}
	}
	return oldest
}

// Forget removes the entry of a key, if there is one.
func (f *Failures) Forget(key string) {
	if !f.nonEmpty.Load() {
		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	delete(f.byKey, key)
	f.nonEmpty.Store(len(f.byKey) > 0)
}

// List returns all entries, newest first. The result is never nil, which would be null in JSON.
func (f *Failures) List() []status.RecentFailure {
	f.mu.Lock()
	defer f.mu.Unlock()

	entries := slices.AppendSeq([]status.RecentFailure{}, maps.Values(f.byKey))
	slices.SortFunc(entries, func(a, b status.RecentFailure) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.ID, b.ID))
	})
	return entries
}

// Due counts the messages whose retry is still expected in this process. Those whose key in the store holds another
// program's data count as unclaimable, and all others as retrying.
func (f *Failures) Due(now time.Time) (retrying, unclaimable int) {
	for _, entry := range f.List() {
		retryIsExpected := entry.Next != nil && !now.After(entry.Next.Add(failure.OverdueAfter))
		if !retryIsExpected {
			continue
		}

		if entry.Failure.Kind == failure.ForeignKey {
			unclaimable++
		} else {
			retrying++
		}
	}
	return retrying, unclaimable
}
