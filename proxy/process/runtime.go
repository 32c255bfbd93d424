package process

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const (
	// heapHeadroom is how much a small heap may grow between collections. With Go's default, a heap of a few MB is collected dozens
	// of times a second under load, which costs a fifth of the CPU time.
	heapHeadroom = 12 << 20
	// The bounds of GOGC: Go's default, and the value that raises Go's minimum heap of 4 MB to heapHeadroom.
	gcUsual, gcMost = 100, 300
	// gcStep avoids small changes, because each stops the program for about 20 µs.
	gcStep = 25
)

// heapPacer adapts GOGC to the live heap: small heaps save CPU, large ones get Go's default. GOMEMLIMIT still applies.
// In the benchmark, Go's default needs 12% more CPU and a quarter less memory.
// A fixed high GOGC would inflate a large heap, and a built-in memory limit could not know the size of the bodies.
type heapPacer struct {
	percent int
	samples []metrics.Sample
}

// PaceHeap starts adapting GOGC, unless the operator has set it. Call it once per process.
func PaceHeap(gogc string) {
	if gogc != "" {
		return
	}
	p := &heapPacer{percent: gcUsual, samples: []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}, // what GOGC counts
	}}
	p.collected()
}

// collected runs after each garbage collection, as the finalizer of the otherwise unreachable p.
func (p *heapPacer) collected() {
	metrics.Read(p.samples)
	live := uint64(0)
	for _, s := range p.samples {
		live += s.Value.Uint64()
	}
	if percent := gcPercent(live); percent != p.percent {
		p.percent = percent
		debug.SetGCPercent(percent)
	}
	runtime.SetFinalizer(p, (*heapPacer).collected)
}

func gcPercent(live uint64) int {
	percent := int(heapHeadroom * 100 / max(live, 1))
	return min(max(percent/gcStep*gcStep, gcUsual), gcMost)
}

// LimitMemory sets GOMEMLIMIT to nine tenths of the cgroup's memory limit, if there is one, unless the operator has set it.
func LimitMemory(gomemlimit string) {
	if gomemlimit != "" {
		return
	}
	if limit, err := memlimit.FromCgroup(); err == nil && limit > 0 && limit <= math.MaxInt64 {
		debug.SetMemoryLimit(int64(limit) / 10 * 9)
	}
}

// bodyMemory keeps the bodies of all queues within GOMEMLIMIT.
func bodyMemory(cfg *config.Config) *broker.Memory {
	prefetch := 0
	for _, q := range cfg.Queues {
		prefetch += q.Prefetch + q.WorkPrefetch()
	}
	limit := debug.SetMemoryLimit(-1) // a negative value only reads the limit
	if cfg.Publish.Enabled() && limit != math.MaxInt64 {
		limit -= min(cfg.Publish.BodyMemory(), limit/2)
	}
	return broker.NewMemory(limit, prefetch)
}

// UseOneCore sets GOMAXPROCS to 1, unless the operator has set it. The work comes in pieces of a few microseconds, so further
// threads cost more CPU time in wake-ups than they add in speed. It also relaxes the timers, which only suits one core.
// Adapting the number of threads to the load gains nothing. A replica that saturates its core needs GOMAXPROCS.
func UseOneCore(gomaxprocs string) {
	if gomaxprocs == "" {
		runtime.GOMAXPROCS(1)
		relaxTimers()
	}
}
