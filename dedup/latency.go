package dedup

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// latencySamples is how many batches a Latency covers. The number is small, so that a change shows within two round
// trips.
const latencySamples = 5

// Latency says how long the store has lately taken to answer a claim. That is usually one round trip to Redis, or two
// to a database. It does not include any wait in this process. Both fields are 0 before the first claim.
type Latency struct {
	Median  time.Duration
	Slowest time.Duration
}

// LatencyOf returns the latency of the store's latest claims. It is cheap enough to call for every message.
func LatencyOf(store *Store) Latency { return store.batcher.latency.get() }

// latencyMeter computes a Latency from the durations of the latest batches. It is safe for concurrent use.
type latencyMeter struct {
	median  atomic.Int64 // a time.Duration
	slowest atomic.Int64 // a time.Duration

	mu      sync.Mutex
	samples [latencySamples]time.Duration // a ring
	oldest  int                           // index in samples
}

func (m *latencyMeter) get() Latency {
	return Latency{
		Median:  time.Duration(m.median.Load()),
		Slowest: time.Duration(m.slowest.Load()),
	}
}

// add replaces the oldest sample.
func (m *latencyMeter) add(took time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.samples[m.oldest] = took
	m.oldest = (m.oldest + 1) % latencySamples

	sorted := m.samples // a copy
	slices.Sort(sorted[:])
	m.median.Store(int64(sorted[latencySamples/2]))
	m.slowest.Store(int64(sorted[latencySamples-1]))
}
