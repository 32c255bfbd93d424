//go:build e2e

package policies

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

// tracedMessage has about a hundred bytes of properties.
func tracedMessage(id string, bodySize int) amqp.Publishing {
	m := fixture.Text(id, strings.Repeat("1", bodySize))
	m.Headers = amqp.Table{"traceparent": traceparent}
	return m
}

// Catches: a redrive that counts only bodies, and overfills a quorum queue of RabbitMQ 4.3.
func TestRedriveUnderAByteLimit(t *testing.T) {
	t.Parallel()
	for _, bodySize := range []int{10, 100} {
		t.Run(fmt.Sprint(bodySize), func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Delay: 20 * time.Millisecond}))
			d.Redeclare(d.Queue, d.Client.DeclareQuorum, amqp.Table{"x-max-length-bytes": 10_000})

			ids := fixture.IDs("order", 100)
			var deadLetters []amqp.Publishing
			for _, id := range ids {
				dead := fixture.NewDeadLetter(d.Queue, id, amqp.Table{"traceparent": traceparent})
				dead.Body = tracedMessage(id, bodySize).Body
				deadLetters = append(deadLetters, dead)
			}
			d.PlantDeadLetters(deadLetters...)

			r := d.Start(fixture.Env{"FORWARD_CONCURRENCY": "1", "PREFETCH": "1"})
			r.WaitConsuming()
			d.WantPutBack(len(ids), "--rate", "0")

			d.Settled()
			d.Once(ids...)
		})
	}
}

// Catches: a brake that counts only bodies, and holds good messages until a quorum queue of RabbitMQ 4.3 drops them. Also
// one that counts properties in other queues, and lets go although they have room.
func TestBrakeUnderAByteLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		queueType string
		bodySize  int
	}{{"quorum", 10}, {"quorum", 50}, {"classic", 10}} {
		t.Run(fmt.Sprint(c.queueType, c.bodySize), func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnsupportedMediaType}))
			declare := map[string]func(string, amqp.Table) error{"quorum": d.Client.DeclareQuorum, "classic": d.Client.DeclareClassic}
			d.Redeclare(d.Queue, declare[c.queueType], amqp.Table{"x-max-length-bytes": 24_000})

			publish := func(ids []string) {
				var messages []amqp.Publishing
				for _, id := range ids {
					messages = append(messages, tracedMessage(id, c.bodySize))
				}
				d.PublishMessages(messages...)
			}

			bad, good := fixture.IDs("bad", 60), fixture.IDs("good", 300)
			batches := slices.Collect(slices.Chunk(good, 60))
			publish(slices.Concat(bad, batches[0]))
			r := d.Start()

			countsProperties := c.queueType == "quorum" && fixture.BrokerVersion(t) >= 403
			if !countsProperties {
				r.WaitCount("rabbitonce_brake_holds", "", 1)
				time.Sleep(3 * brake.CheckInterval)
				must.Equal(t, "the brake holds", true, len(d.Service.Journal.Keys()) < len(bad))
				return
			}

			// The queue cannot hold all good messages. A publisher that did not wait would lose some on a busy machine.
			d.Answered(batches[0]...)
			for _, batch := range batches[1:] {
				publish(batch)
				d.Answered(batch...)
			}
			must.Equal(t, "dead letters", len(bad), len(d.DeadLetters(len(bad))))
		})
	}
}

// Catches: a length limit that goes unseen, because the broker cuts off the refusal that shows a long routing key.
func TestLongName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		padding         int // of the queue's name, which has about 16 more characters
		keySuffix, says string
	}{
		{44, ".dead", "has max-length 0"},
		{80, "", "has max-length 0"},
		{81, ".dead", "a length limit would go unseen"},
	} {
		t.Run(strings.Repeat("q", c.padding), func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			arguments := amqp.Table{"x-max-length": 0, "x-dead-letter-exchange": "dlx", "x-dead-letter-routing-key": d.Queue + c.keySuffix}
			d.Redeclare(d.Queue, d.Client.DeclareSource, arguments)
			d.PublishDeadLetters("order")

			must.Contain(t, d.RedriveWith(nil, d.Queue).Text(), c.says)
		})
	}
}
