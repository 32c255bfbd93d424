package symptom

import (
	"context"
	"slices"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
)

// stepTimeout limits an exchange with the store, and also a count.
const stepTimeout = 10 * time.Second

// Monitor keeps the symptoms of a process's queues up to date. The zero value is ready.
type Monitor struct {
	queues []*Queue
}

// Add adds a queue. Call it before any other method.
func (m *Monitor) Add(q *Queue) { m.queues = append(m.queues, q) }

// Update samples each queue, asks the store about its messages, and counts the wait queues that have just come into use.
func (m *Monitor) Update(ctx context.Context, countQueues broker.QueueCounter) {
	for _, q := range m.queues {
		q.sample()
	}

	exchangeAll(ctx, m.queues)
	m.count(ctx, countQueues, nil, staleAfter)
}

// HandOver shares the messages that were parked since the last Update. Call it at shutdown, while the store is open.
func (m *Monitor) HandOver(ctx context.Context) {
	var withParked []*Queue
	for _, q := range m.queues {
		if len(q.shareable()) > 0 {
			withParked = append(withParked, q)
		}
	}

	exchangeAll(ctx, withParked)
}

// exchangeAll runs Queue.exchange for all queues at once, so that they share round trips to the store.
func exchangeAll(ctx context.Context, queues []*Queue) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	var running sync.WaitGroup
	for _, q := range queues {
		running.Go(func() { q.exchange(ctx) })
	}
	running.Wait()
}

// CountWaitQueues counts all wait queues in use, and the other queues in the same call. It returns their depths.
func (m *Monitor) CountWaitQueues(ctx context.Context, countQueues broker.QueueCounter, others []string) map[string]int {
	return m.count(ctx, countQueues, others, anyAge)
}

// count reads the depths of the wait queues whose latest count is at least minAge old, and those of the other queues.
func (m *Monitor) count(ctx context.Context, countQueues broker.QueueCounter, others []string, minAge time.Duration) map[string]int {
	var names []string
	counted := map[*Queue][]time.Duration{}
	for _, q := range m.queues {
		if steps, isDue := q.stepsToCount(minAge); isDue {
			counted[q] = steps
			names = append(names, q.queueNames(steps)...)
		}
	}

	for _, name := range others {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	began := time.Now()
	depths := countQueues(ctx, names).Depths()
	mayHang := func(name string) bool {
		_, wasRead := depths[name]
		return !wasRead && ctx.Err() != nil
	}

	for q, steps := range counted {
		anyHangs := slices.ContainsFunc(q.queueNames(steps), mayHang)
		q.recordCount(began, steps, depths, anyHangs)
	}
	return depths
}
