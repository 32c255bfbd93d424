package contract

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/doctest"
	"rabbitonce/proxy/internal/kit/testkit"
)

// TestMemoryOfManyQueues holds the program to the figures in docs/sizing.md.
// It runs alone, because its queues keep the shared broker busy.
func TestMemoryOfManyQueues(t *testing.T) {
	const queues, baseMemory, queueMemory, queueMetrics = 200, 35e6, 0.15e6, 15e3
	says(t, doctest.Read(t, "docs/sizing.md"), "35 MB + for each queue (0.15 MB", "15 KB")
	b := idleBench(t)
	names := make([]string, queues)
	for i := range names {
		names[i] = fmt.Sprint("many-", i)
		must(t, shared.client.DeclareClassic(names[i], nil))
	}
	began := time.Now()
	b.replica = launch(t, b.env().with(env{"QUEUES": strings.Join(names, ",")}))
	b.waitState("consuming")
	t.Logf("%d queues consume after %v", queues, time.Since(began))
	for range 3 {
		_, body, err := b.Get(within(t), "/metrics")
		must(t, err)
		if len(body) > (queues+2)*queueMetrics { // two for the metrics of the process
			t.Errorf("/metrics has %d bytes", len(body))
		}
	}
	metric := "process_resident_memory_bytes"
	if testkit.RaceEnabled { // the detector's own memory is resident too
		metric = "go_memstats_next_gc_bytes"
	}
	if used := b.metrics()[metric]; used == 0 || used > baseMemory+queues*queueMemory {
		t.Errorf("%s is %.0f MB", metric, used/1e6)
	}
}
