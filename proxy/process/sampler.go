package process

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/status"
)

const (
	depthWait     = 500 * time.Millisecond // how long the page waits for a reading
	depthInterval = 3 * time.Second        // the minimum pause between readings
	depthTimeout  = 5 * time.Second        // of one reading; long enough to fail over to a second host
	depthMaxAge   = 15 * time.Second       // longer than the page's reload interval, so a slow reading shows next time
)

// PageSnapshots is like Snapshots, but first asks the broker for the depths of the queues, and the store for their
// replicas. Only the page and inspect call it, so polling /status costs those servers nothing.
func (p *Process) PageSnapshots() (status.Status, []status.Snapshot) {
	replicas := make([][]status.Replica, len(p.Queues))

	var readings sync.WaitGroup
	for i, queue := range p.Queues {
		readings.Go(func() { replicas[i] = queue.Replicas() })
	}
	p.depths.refresh()
	readings.Wait()

	current, snapshots := p.Snapshots()
	for i := range snapshots {
		snapshots[i].Replicas = replicas[i]
	}
	return current, snapshots
}

// depthReader asks the broker how many messages wait in each queue. See counting.Counter.Depths.
type depthReader func(ctx context.Context, queues []string) map[string]int

// depthCache holds how many messages wait in RabbitMQ, read on demand. It is safe for concurrent use.
type depthCache struct {
	read     depthReader
	queues   []string
	requests chan chan struct{} // run closes each request when it is served
	latest   atomic.Pointer[depthReading]
}

type depthReading struct {
	at     time.Time
	depths map[string]int
}

func newDepthCache(read depthReader, queues []string) *depthCache {
	c := &depthCache{read: read, queues: queues, requests: make(chan chan struct{})}
	c.latest.Store(&depthReading{})
	return c
}

// run serves the requests of refresh, one at a time, until ctx ends.
func (c *depthCache) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case served := <-c.requests:
			c.readUnlessFresh(ctx)
			close(served)
		}
	}
}

// readUnlessFresh reads the depths from the broker, unless the latest reading is younger than depthInterval.
func (c *depthCache) readUnlessFresh(ctx context.Context) {
	if time.Since(c.latest.Load().at) < depthInterval {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, depthTimeout)
	depths := c.read(ctx, c.queues)
	cancel()

	c.latest.Store(&depthReading{at: time.Now(), depths: depths})
}

// refresh requests a reading and waits for it, at most depthWait.
func (c *depthCache) refresh() {
	served := make(chan struct{})
	select {
	case c.requests <- served:
	default: // a reading is in progress, or the process is not running
		return
	}

	select {
	case <-served:
	case <-time.After(depthWait):
	}
}

// get returns the depth of a queue, or nil if no recent reading has it.
func (c *depthCache) get(queue string) *int {
	reading := c.latest.Load()
	depth, found := reading.depths[queue]
	if !found || time.Since(reading.at) >= depthMaxAge {
		return nil
	}
	return &depth
}
