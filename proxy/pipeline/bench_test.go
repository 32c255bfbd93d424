package pipeline

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/kit/configtest"
	"rabbitonce/proxy/tracing"
)

// bench is a queue without a broker: deliveries are handed to its pipeline, and what it settles is read from a
// session that has no channel. The store is the memory store, the service a real HTTP server.
type bench struct {
	queue    *Queue
	session  *session.Session
	drainCtx context.Context
	drain    context.CancelCauseFunc
	abortCtx context.Context
	abort    context.CancelCauseFunc
}

func newBench(t *testing.T, service http.Handler, more ...string) *bench {
	t.Helper()
	server := httptest.NewServer(service)
	for i := range more {
		more[i] = strings.ReplaceAll(more[i], "http://SERVICE", server.URL)
	}
	cfg := configtest.Load(t, configtest.Env(append([]string{
		"DEDUP_STORE=memory", "REDIS_URL=", "FORWARD_URL=" + server.URL, "RETRY_BACKOFF=10ms", "FORWARD_TIMEOUT=2s", "DEDUP_LEASE=1s", "FORWARD_BRAKE_AFTER=0",
	}, more...)...))
	store, err := config.OpenStore(cfg)
	if err != nil {
		t.Fatal(err)
	}
	log, m := slog.New(slog.DiscardHandler), NewMetrics(prometheus.NewRegistry(), cfg.Version)
	p := &Shared{
		Cfg: cfg, Log: log, Store: store, Holder: dedup.NewHolder(), Publisher: &fakePublisher{down: errAway}, Traces: tracing.New(&cfg.Traces, cfg.Version, log),
		StoreGate: flow.NewGate(flow.NewDependency("store", log, m.StoreUp), func(ctx context.Context) error { return store.Probe(ctx, config.ProbeKey(cfg)) }),
	}
	q, err := NewQueue(p, cfg.Queues[0], m)
	if err != nil {
		t.Fatal(err)
	}
	b := &bench{queue: q}
	b.abortCtx, b.abort = context.WithCancelCause(context.Background())
	b.drainCtx, b.drain = context.WithCancelCause(b.abortCtx)
	b.session = &session.Session{Settled: make(chan session.Settlement, 100), Ended: make(chan struct{})}
	var background sync.WaitGroup
	life, die := context.WithCancel(context.Background())
	background.Go(func() { _ = p.Store.Run(life) })
	background.Go(func() { p.StoreGate.Run(life) })
	background.Go(func() { b.queue.service.gate.Run(life) })
	t.Cleanup(func() {
		b.abort(ErrDraining)
		b.queue.handlers.Wait()
		die()
		background.Wait()
		b.queue.service.client.Close()
		server.Close()
	})
	return b
}

// deliver hands a message over, as a session does.
func (b *bench) deliver(tag uint64, id, body string) {
	d := &broker.Delivery{DeliveryTag: tag, MessageId: id, Body: []byte(body), RoutingKey: "orders"}
	b.queue.receive(b.abortCtx, b.drainCtx, b.session, d)
}

// settled waits for n settlements and returns them by tag.
func (b *bench) settled(t *testing.T, n int) map[uint64]string {
	t.Helper()
	got := map[uint64]string{}
	for range n {
		select {
		case s := <-b.session.Settled:
			got[s.Tag] = map[session.Action]string{session.Ack: "ack", session.Requeue: "back", session.Reject: "reject"}[s.Action]
			if s.Sent != nil {
				close(s.Sent)
			}
		case <-time.After(10 * time.Second):
			t.Fatalf("only %v settled", got)
		}
	}
	return got
}

// fakeService is a service that answers what its body says and remembers what it saw.
type fakeService struct {
	mu    sync.Mutex
	calls []string // key attempt flagged
	now   int
	most  int // requests for any key at once
	gates map[string]chan struct{}
}

func (j *fakeService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	j.mu.Lock()
	j.now++
	j.most = max(j.most, j.now)
	line := r.Header.Get("Idempotency-Key") + " " + r.Header.Get("Delivery-Attempt")
	if r.Header.Get("Delivery-Outcome-Unknown") == "true" {
		line += " flagged"
	}
	j.calls = append(j.calls, line)
	gate := j.gates[r.Header.Get("Idempotency-Key")]
	codes := strings.Fields(string(body))
	j.mu.Unlock()
	if gate != nil {
		<-gate
	}
	j.mu.Lock()
	j.now--
	j.mu.Unlock()
	attempt, _ := strconv.Atoi(r.Header.Get("Delivery-Attempt"))
	code, _ := strconv.Atoi(codes[min(attempt, len(codes))-1])
	w.WriteHeader(code)
}

func (j *fakeService) seen() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return append([]string(nil), j.calls...)
}

func counterValue(c *counter) float64 { return float64(c.Load()) }

func (b *bench) record(t *testing.T, messageID string) dedup.Record {
	t.Helper()
	key := id.Key(b.queue.cfg.Dedup.Prefix, b.queue.cfg.Dedup.Consumer, id.ID{Value: messageID})
	rec, _, err := b.queue.recorder.store.Inspect(context.Background(), key)
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

// waitUntil polls for a state that no channel signals.
func waitUntil(t *testing.T, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(10 * time.Second); !ok(); {
		if time.Now().After(deadline) {
			t.Fatal("waited in vain")
		}
		time.Sleep(time.Millisecond)
	}
}

func (b *bench) setLog(log *slog.Logger) {
	b.queue.log, b.queue.journal.log, b.queue.recorder.log, b.queue.deadLetters.log = log, log, log, log
}

func (b *bench) setPublisher(p Publisher) {
	b.queue.delayer.publisher, b.queue.deadLetters.publisher = p, p
}

// processing counts the IDs that are claimed.
func (b *bench) processing(t *testing.T, ids []string) (n int) {
	for _, value := range ids {
		if b.record(t, value).State == dedup.StateProcessing {
			n++
		}
	}
	return n
}

// delayBench is a queue without store and service: it can only wait and publish.
func delayBench(t *testing.T, prefetch int) (*Queue, *fakePublisher) {
	p, cfg := newFakePublisher(), configtest.Load(t, configtest.Env("RETRY_BACKOFF=30s"))
	cfg.Queues[0].Prefetch = prefetch
	q, err := NewQueue(&Shared{Cfg: cfg, Log: slog.New(slog.DiscardHandler), Publisher: p}, cfg.Queues[0], NewMetrics(nil, ""))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(q.Close)
	return q, p
}

const headerRoom = 100_000

var errAway = errors.New("away")

// fakePublisher confirms at once, unless it is down or has an answer for the queue.
type fakePublisher struct {
	down      error
	mu        sync.Mutex
	answers   map[string]func() error
	published map[string]int
}

func newFakePublisher() *fakePublisher {
	return &fakePublisher{answers: map[string]func() error{}, published: map[string]int{}}
}

func (*fakePublisher) FrameSize(context.Context) (int, error)      { return headerRoom, nil }
func (*fakePublisher) Prepare(context.Context, broker.Destination) {}
func (*fakePublisher) IsBlocked() bool                             { return false }

func (p *fakePublisher) answer(queue string, with func() error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answers[queue] = with
}

func (p *fakePublisher) Publish(ctx context.Context, to broker.Destination, _ broker.Publishing) error {
	if p.down != nil {
		return p.down
	}
	p.mu.Lock()
	p.published[to.Queue]++
	answer := p.answers[to.Queue]
	p.mu.Unlock()
	if answer == nil {
		return nil
	}
	confirm := make(chan error, 1)
	go func() { confirm <- answer() }()
	select {
	case err := <-confirm:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
