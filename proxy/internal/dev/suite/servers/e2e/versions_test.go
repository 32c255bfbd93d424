//go:build e2e

package e2e

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/must"
)

// TestWhatABrokerCounts holds docs/rabbitmq.md, and what the program builds on, to the broker: how the ways in which a message comes back
// show in its headers. It is about RabbitMQ alone.
func TestWhatABrokerCounts(t *testing.T) {
	t.Parallel()
	classic := []amqp.Table{{}, {}, {}, {}} // and the redelivered flag
	for kind, want := range map[string][]amqp.Table{amqp.QueueTypeQuorum: quorumCounts(brokerVersion(t)), amqp.QueueTypeClassic: classic} {
		t.Run(kind, func(t *testing.T) {
			s := newStand(t, nil)
			s.redeclareAs(kind)
			s.Publish("a")
			connection, err := amqp.Dial(s.Broker.URL)
			s.Must(err)
			defer connection.Close()
			var got []amqp.Table
			for i, giveBack := range []func(*amqp.Channel, amqp.Delivery) error{
				func(_ *amqp.Channel, d amqp.Delivery) error { return d.Nack(false, true) },
				func(_ *amqp.Channel, d amqp.Delivery) error { return d.Reject(true) },
				func(ch *amqp.Channel, _ amqp.Delivery) error { return ch.Close() },
				func(_ *amqp.Channel, d amqp.Delivery) error { return d.Ack(false) },
			} {
				channel, err := connection.Channel()
				s.Must(err)
				d := s.get(channel)
				if d.Redelivered != (i > 0) {
					t.Errorf("delivery %d: redelivered %t", i+1, d.Redelivered)
				}
				got = append(got, counts(d.Headers))
				s.Must(giveBack(channel, d))
			}
			must.Equal(t, "headers of the first delivery, after a nack, a reject and a lost channel", want, got)
		})
	}
}

func quorumCounts(version int) []amqp.Table {
	const delivery, acquired = "x-delivery-count", "x-acquired-count"
	switch {
	case version < 400:
		return []amqp.Table{{delivery: int64(0)}, {delivery: int64(1)}, {delivery: int64(2)}, {delivery: int64(3)}}
	case version < 403:
		return []amqp.Table{{}, {delivery: int64(1)}, {delivery: int64(2)}, {delivery: int64(3)}}
	default: // a nack no longer counts as a delivery
		return []amqp.Table{
			{}, {acquired: int64(1)}, {acquired: int64(2), delivery: int64(1)}, {acquired: int64(3), delivery: int64(2)},
		}
	}
}

func counts(headers amqp.Table) amqp.Table {
	found := amqp.Table{}
	for _, name := range []string{"x-delivery-count", "x-acquired-count"} {
		if count, ok := headers[name]; ok {
			found[name] = count
		}
	}
	return found
}

// get takes one message of the stand's queue, unacknowledged.
func (s *stand) get(channel *amqp.Channel) amqp.Delivery {
	s.Helper()
	var delivery amqp.Delivery
	s.Until("message is there", func() (bool, error) {
		d, ok, err := channel.Get(s.Queue, false)
		delivery = d
		return ok, err
	})
	return delivery
}
