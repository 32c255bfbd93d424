package pipeline

import (
	"fmt"
	"net/http"
	"testing"

	"rabbitonce/proxy/broker"
)

// A message that comes back over a dead-letter exchange says nothing about what publishers send; one that came out of another
// queue, such as one for delays, is new here.
func TestOnlyWhatWasPublishedIsLearnt(t *testing.T) {
	b := newBench(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), "DEDUP_MODE=observe")
	died := func(queue string) broker.Table {
		return broker.Table{"x-death": []any{broker.Table{"queue": queue, "count": int64(1)}}}
	}
	for i, d := range []broker.Delivery{
		{}, {Headers: died("orders.delay")}, {Headers: died(b.queue.cfg.Name)}, {Redelivered: true},
	} {
		d.DeliveryTag, d.MessageId = uint64(i+1), fmt.Sprint(i)
		b.queue.receive(b.abortCtx, b.drainCtx, b.session, &d)
		b.settled(t, 1)
	}
	if n := b.queue.journal.advisor.advice().Messages; n != 2 {
		t.Errorf("%d messages were learnt from, want 2", n)
	}
}
