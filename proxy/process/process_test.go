package process

import (
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/configtest"
)

// TestMemoryPerQueueIsConstant is not parallel, because it measures the heap.
func TestMemoryPerQueueIsConstant(t *testing.T) {
	names := make([]string, 500)
	for i := range names {
		names[i] = fmt.Sprint("queue-", i)
	}
	cfg := configtest.Load(t, configtest.Env("QUEUES="+strings.Join(names, ","), "DEDUP_STORE=memory"))
	before := liveHeap()
	p, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if each := (liveHeap() - before) / len(names); each > 80_000 {
		t.Errorf("%d bytes for each queue", each)
	}
	runtime.KeepAlive(p)
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}
