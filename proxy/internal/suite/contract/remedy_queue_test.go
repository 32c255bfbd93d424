package contract

import (
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
)

// TestRemediesOfTheQueues: what a queue was declared with cannot be changed, and the line says so.
func TestRemediesOfTheQueues(t *testing.T) {
	t.Parallel()
	classic, quorum := shared.client.DeclareClassic, shared.client.DeclareQuorum
	transient := func(durable, autoDelete bool) func(string, amqp.Table) error {
		return func(name string, _ amqp.Table) error { return declareTransient(name, durable, autoDelete) }
	}
	type declaration struct {
		how       func(string, amqp.Table) error
		arguments amqp.Table
	}
	inOrder := env{"ORDERING": "queue"}
	for name, c := range map[string]struct {
		suffix   string // of the queue that is wrong
		wrong    declaration
		settings env
		line     []string
		right    *declaration // nil: it is declared by the program, or as it was to begin with
	}{
		"stream":        {"", declaration{quorum, amqp.Table{"x-queue-type": "stream"}}, nil, []string{"FAIL  queue ", "use a quorum or classic queue"}, &declaration{quorum, nil}},
		"not durable":   {"", declaration{transient(false, false), nil}, nil, []string{"warn  queue ", "its bindings again, as durable"}, &declaration{classic, nil}},
		"auto-delete":   {"", declaration{transient(true, true), nil}, nil, []string{"warn  queue ", "without auto-delete"}, &declaration{classic, nil}},
		"limit":         {"", declaration{quorum, amqp.Table{"x-delivery-limit": 1}}, nil, []string{"warn  queue ", "without x-delivery-limit"}, &declaration{quorum, nil}},
		"ordered":       {"", declaration{classic, nil}, inOrder, []string{"warn  queue ", "with x-single-active-consumer"}, &declaration{classic, amqp.Table{"x-single-active-consumer": true}}},
		"ordered limit": {"", declaration{quorum, amqp.Table{"x-delivery-limit": 50, "x-single-active-consumer": true}}, inOrder, []string{"warn  queue ", "without x-delivery-limit"}, &declaration{classic, amqp.Table{"x-single-active-consumer": true}}},
		"letters drop":  {".dead", declaration{classic, amqp.Table{"x-max-length": 10}}, nil, []string{"warn  dead letters ", "with x-overflow reject-publish"}, &declaration{classic, amqp.Table{"x-max-length": 10, "x-overflow": "reject-publish"}}},
		"letters go":    {".dead", declaration{classic, amqp.Table{"x-message-ttl": 60000}}, nil, []string{"warn  dead letters ", "without x-message-ttl"}, &declaration{classic, nil}},
		"letters lost":  {".dead", declaration{transient(false, false), nil}, nil, []string{"warn  dead letters ", "as durable"}, &declaration{classic, nil}},
		"wait queue":    {".wait.30s", declaration{quorum, amqp.Table{"x-message-ttl": 31000}}, nil, []string{"FAIL  wait queues of ", "delete it when it is empty"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := idleBench(t)
			queue := b.queue + c.suffix
			if c.suffix == "" {
				must(t, shared.client.Delete(queue))
			}
			if err := c.wrong.how(queue, c.wrong.arguments); err != nil {
				if strings.Contains(err.Error(), "deprecated") { // newer brokers refuse such a queue, so the case cannot occur
					return
				}
				t.Fatal(err)
			}
			b.heal(ailment{c.settings, nil, c.line, func(string) env {
				must(t, shared.client.Delete(queue))
				if c.right != nil {
					must(t, c.right.how(queue, c.right.arguments))
				}
				return nil
			}})
		})
	}
	t.Run("no exchange", func(t *testing.T) {
		t.Parallel()
		b := idleBench(t)
		b.heal(ailment{env{"DEADLETTER_MODE": "reject"}, nil, []string{"warn  queue ", "broker drops dead letters"}, func(line string) env {
			return env{"DEADLETTER_MODE": toldTo(t, line, `set DEADLETTER_MODE=(\w+)`)}
		}})
	})
}

// TestRemedyOfAnExchangeThatIsMissing: the broker accepts its name anyway, and drops what it should dead-letter.
func TestRemedyOfAnExchangeThatIsMissing(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	exchange := b.queue + ".graveyard"
	must(t, shared.client.Delete(b.queue))
	must(t, shared.client.DeclareSource(b.queue, amqp.Table{"x-dead-letter-exchange": exchange}))
	b.heal(ailment{env{"DEADLETTER_MODE": "reject"}, nil, []string{"FAIL  queue ", exchange + " does not exist", "declare the exchange and bind a queue to it"}, func(string) env {
		must(t, shared.client.DeclareExchange(exchange, "fanout"))
		must(t, shared.client.DeclareClassic(exchange, nil))
		must(t, shared.client.Bind(exchange, "", exchange))
		return nil
	}})
}

// declareTransient declares a classic queue that goes with its broker, or with its last consumer.
func declareTransient(name string, durable, autoDelete bool) error {
	connection, err := amqp.Dial(shared.Broker.URL)
	if err != nil {
		return err
	}
	defer connection.Close()
	channel, err := connection.Channel()
	if err != nil {
		return err
	}
	_, err = channel.QueueDeclare(name, durable, autoDelete, false, false, nil)
	return err
}
