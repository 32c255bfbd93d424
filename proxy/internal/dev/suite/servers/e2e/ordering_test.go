//go:build e2e

package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Not about the program but about what it relies on: what is unsettled when its channel closes comes back in its order, before all that follows, to a
// consumer that takes no less at a time, again and again.
func TestTheBrokerReturnsInOrder(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	connection, err := testkit.Connect(s.Broker.URL)
	s.Must(err)
	s.CloseAtEnd(connection)
	classic := s.Queue + ".classic"
	s.Must(s.Client.DeclareClassic(classic, nil))
	orders := fixture.IDs("order", 60)
	for _, queue := range []string{s.Queue, classic} {
		for _, id := range orders {
			s.Must(s.Client.PublishTo(s.Ctx, queue, fixture.Message(id)))
		}
		rest := orders
		for _, prefetch := range []int{40, 40, 50} { // more than 32: Erlang's maps lose their order there
			got := s.holdAndClose(connection, queue, prefetch, 3)
			if !slices.Equal(got, rest[:prefetch]) {
				t.Fatalf("%s, prefetch %d: got %v", queue, prefetch, got)
			}
			rest = rest[3:]
		}
		if got := s.holdAndClose(connection, queue, len(rest), len(rest)); !slices.Equal(got, rest) {
			t.Fatalf("%s, the rest: got %v", queue, got)
		}
	}
}

// holdAndClose takes as many deliveries as the prefetch allows, acks the first of them, and closes the channel.
func (s *stand) holdAndClose(connection *amqp.Connection, queue string, prefetch, acked int) []string {
	s.Helper()
	channel, err := connection.Channel()
	s.Must(err)
	s.Must(channel.Qos(prefetch, 0, false))
	deliveries, err := channel.Consume(queue, "", false, false, false, false, nil)
	s.Must(err)
	var taken []amqp.Delivery
	for len(taken) < prefetch {
		select {
		case d := <-deliveries:
			taken = append(taken, d)
		case <-s.Ctx.Done():
			s.Fatalf("%s: %d of %d deliveries", queue, len(taken), prefetch)
		}
	}
	s.Must(taken[acked-1].Ack(true))
	s.Must(channel.Close())
	return messageIDs(taken)
}

// Catches: a single active consumer that the broker replaces before the last one's messages are back.
func TestOrderOverReplicas(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if strings.HasSuffix(r.Key, "3") && r.Number == 1 {
			return testkit.Action{Status: http.StatusInternalServerError}
		}
		return testkit.Action{Delay: brief}
	})
	s.redeclare(s.Queue, s.Client.DeclareSource, amqp.Table{"x-single-active-consumer": true})
	settings, l := orderly("queue"), s.NewProxies()
	first := s.start(settings)
	first.WaitConsuming()
	s.start(settings, l.Env).WaitConsuming()
	orders := fixture.IDs("order", 120)
	s.Publish(orders[:60]...)
	s.Begun("order-20", 1)
	first.Terminate()
	s.start(settings).WaitConsuming()
	s.Publish(orders[60:]...)
	s.Begun("order-80", 1)
	l.AMQP.Reset()
	s.Answered(orders...)
	s.Settled()
	s.inOrder(orders)
}

// orderly are settings under which every wait between attempts is longer than RETRY_HOLD: where no order is kept it would go through
// a wait queue.
func orderly(ordering string) env {
	return env{"ORDERING": ordering, "RETRY_BACKOFF": "30ms", "RETRY_HOLD": "20ms", "PREFETCH": "12"}
}

// inOrder wants the messages one at a time in this order: all POSTs of an ID follow each other, and each begins when the one before it has ended.
func (s *stand) inOrder(want []string) {
	s.Helper()
	entries := s.Service.Journal.Entries()
	slices.SortFunc(entries, func(a, b testkit.Entry) int { return a.Began.Compare(b.Began) })
	var order []string
	for i, e := range entries {
		if i > 0 && (entries[i-1].Open() || e.Began.Before(entries[i-1].Ended)) {
			s.Errorf("POST of %s began before that of %s ended", e.Key, entries[i-1].Key)
		}
		order = append(order, e.Key)
	}
	must.Equal(s, "the order", want, slices.Compact(order))
}

// brief is how long a service works on a message when there should be time to disturb it.
const brief = 5 * time.Millisecond
