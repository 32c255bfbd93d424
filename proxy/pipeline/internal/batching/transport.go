package batching

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/forward"
	"rabbitonce/proxy/internal/batchcodec"
	"rabbitonce/proxy/pipeline/internal/service"
)

// transport sends every POST as a list, and counts the messages in them.
type transport struct {
	service.Transport
	sender batchcodec.Sender
	note   func(each []forward.Result, took time.Duration) // is told of each request

	requests, messages atomic.Uint64
	byOutcome          map[forward.Outcome]prometheus.Counter
}

func newTransport(plain service.Transport, queue string, note func([]forward.Result, time.Duration), metrics promauto.Factory) *transport {
	t := &transport{Transport: plain, sender: batchcodec.Sender{Poster: plain}, note: note, byOutcome: map[forward.Outcome]prometheus.Counter{}}
	counters := metrics.NewCounterVec(prometheus.CounterOpts{
		Name: "rabbitonce_batch_messages_total", Help: "Messages in the requests of a queue with FORWARD_BATCH, by their own outcome.",
		ConstLabels: prometheus.Labels{"queue": queue},
	}, []string{"outcome"})
	for _, o := range forward.Outcomes() {
		if o != forward.Accepted {
			t.byOutcome[o] = counters.WithLabelValues(o.String())
		}
	}
	return t
}

// Post implements service.Transport for a lone message.
func (t *transport) Post(ctx context.Context, r *forward.Request) forward.Result {
	_, each := t.send(ctx, []*forward.Request{r})
	return each[0]
}

func (t *transport) send(ctx context.Context, messages []*forward.Request) (whole forward.Result, each []forward.Result) {
	began := time.Now()
	whole, each = t.sender.Send(ctx, messages)
	t.note(each, time.Since(began))
	t.requests.Add(1)
	t.messages.Add(uint64(len(each)))
	for _, res := range each {
		t.byOutcome[res.Outcome].Inc()
	}
	return whole, each
}
