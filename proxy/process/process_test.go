package process

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/configtest"
	"rabbitonce/proxy/internal/dev/kit/fakebroker"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
	"rabbitonce/proxy/pipeline"
)

// TestMemoryOfAnIdleQueue counts the live heap and the goroutines, including the fake broker's. It is not parallel for that
// reason. The bytes of the stacks are left out, because their fragmentation depends on the machine's load.
func TestMemoryOfAnIdleQueue(t *testing.T) {
	fake, service := fakebroker.New(fakebroker.Options{}), httptest.NewServer(nil)
	defer fake.Close()
	defer service.Close()
	names := make([]string, 500)
	for i := range names {
		names[i] = fmt.Sprint("queue-", i)
		must.Succeed(t, fake.Declare(names[i], map[string]any{"x-queue-type": "quorum"}))
	}
	before := liveMemory()
	cfg := configtest.Load(t, configtest.Env("QUEUES="+strings.Join(names, ","), "DEDUP_STORE=memory",
		"RABBITMQ_URL=amqp://guest:guest@localhost/", "FORWARD_URL="+service.URL))
	cfg.SetBrokerDialer(fake.DialPipe)
	p, err := New(cfg, slog.New(slog.DiscardHandler))
	must.Succeed(t, err)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	running.Go(func() { p.Run(ctx) })
	each, goroutines := 0, 0
	err = testkit.Poll(ctx, 100*time.Millisecond, func() (bool, error) { // the work of the start ends gradually
		if slices.ContainsFunc(p.Queues, func(q *pipeline.Queue) bool { return !q.Dependencies().Consumer.Status().Up }) {
			return false, nil
		}
		p.History.Sample()
		each = (liveMemory() - before) / len(names)
		goroutines = runtime.NumGoroutine() / len(names)
		return each < 45_000 && goroutines <= 4, nil
	})
	if t.Logf("%d bytes and %d goroutines for each queue", each, goroutines); err != nil {
		t.Error(err)
	}
}

func liveMemory() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}
