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

// requestObserver is called after each request, with the results of its messages.
type requestObserver func(results []forward.Result, took time.Duration)

// transport wraps the service's transport. It sends every POST as a list, and counts the messages in those lists.
type transport struct {
	service.Transport // serves every method but Post

	sender  batchcodec.Sender
	observe requestObserver

	requests  atomic.Uint64
	messages  atomic.Uint64
	byOutcome map[forward.Outcome]prometheus.Counter
}

// newTransport wraps plain, and registers the counters of the queue's messages.
func newTransport(plain service.Transport, queue string, observe requestObserver, metrics promauto.Factory) *transport {
	counters := metrics.NewCounterVec(prometheus.CounterOpts{
		Name:        "rabbitonce_batch_messages_total",
		Help:        "Messages in the requests of a queue with FORWARD_BATCH, by their own outcome.",
		ConstLabels: prometheus.Labels{"queue": queue},
	}, []string{"outcome"})

	byOutcome := map[forward.Outcome]prometheus.Counter{}
	for _, outcome := range forward.Outcomes() {
		if outcome != forward.Accepted { // only jobs have that outcome
			byOutcome[outcome] = counters.WithLabelValues(outcome.String())
		}
	}

	return &transport{
		Transport: plain,
		sender:    batchcodec.Sender{Poster: plain},
		observe:   observe,
		byOutcome: byOutcome,
	}
}

// Post sends a single message as a list of one. It implements service.Transport.
func (t *transport) Post(ctx context.Context, request *forward.Request) forward.Result {
	_, results := t.send(ctx, []*forward.Request{request})
	return results[0]
}

// send POSTs the messages in one request. It returns the overall result of the request, and the result of each message.
func (t *transport) send(ctx context.Context, messages []*forward.Request) (forward.Result, []forward.Result) {
	began := time.Now()
	overall, results := t.sender.Send(ctx, messages)
	t.observe(results, time.Since(began))

	t.requests.Add(1)
	t.messages.Add(uint64(len(results)))
	for _, result := range results {
		t.byOutcome[result.Outcome].Inc()
	}

	return overall, results
}
