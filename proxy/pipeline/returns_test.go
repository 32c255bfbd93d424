package pipeline

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/proxy/broker"
)

// Catches: a message that came back often worked on at once because RETRY_HOLD is longer than the wait that it should take.
func TestAnArrivalThatCameBackOften(t *testing.T) {
	for _, hold := range []string{"1s", "30s", "10m"} {
		j, fake := &journal{}, newFakeBroker()
		b := newBench(t, j, "RETRY_HOLD="+hold)
		b.queue.Publisher = fake.publisher(t)
		d := &broker.Delivery{DeliveryTag: 1, MessageId: "m", Body: []byte("200"), Redelivered: true, Headers: broker.Table{"x-delivery-count": int64(broker.ArrivalLimit)}}
		b.queue.begin(b.work, b.hold, b.session, d)
		if got := b.settled(t, 1)[1]; got != "ack" || len(j.seen()) != 0 {
			t.Errorf("RETRY_HOLD=%s: %s after %v", hold, got, j.seen())
		}
		if diff := cmp.Diff([]string{"orders.wait.30s"}, fake.declared); diff != "" {
			t.Errorf("RETRY_HOLD=%s: moved to (-want +got):\n%s", hold, diff)
		}
	}
}
