//go:build e2e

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
		return func(name string, _ amqp.Table) error {
			_, err := alone(t).channel().QueueDeclare(name, durable, autoDelete, false, false, nil)
			return err
		}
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
		"stream":          {"", declaration{quorum, amqp.Table{"x-queue-type": "stream"}}, nil, []string{"FAIL  queue ", "use a quorum or classic queue"}, &declaration{quorum, nil}},
		"not durable":     {"", declaration{transient(false, false), nil}, nil, []string{"warn  queue ", "its bindings again, as durable"}, &declaration{classic, nil}},
		"auto-delete":     {"", declaration{transient(true, true), nil}, nil, []string{"warn  queue ", "without auto-delete"}, &declaration{classic, nil}},
		"limit":           {"", declaration{quorum, amqp.Table{"x-delivery-limit": 1}}, nil, []string{"warn  queue ", "without x-delivery-limit"}, &declaration{quorum, nil}},
		"ordered":         {"", declaration{classic, nil}, inOrder, []string{"warn  queue ", "with x-single-active-consumer"}, &declaration{classic, amqp.Table{"x-single-active-consumer": true}}},
		"ordered limit":   {"", declaration{quorum, amqp.Table{"x-delivery-limit": 50, "x-single-active-consumer": true}}, inOrder, []string{"warn  queue ", "without x-delivery-limit"}, &declaration{classic, amqp.Table{"x-single-active-consumer": true}}},
		"dead, length":    {".dead", declaration{classic, amqp.Table{"x-max-length": 10}}, nil, []string{"warn  dead letters ", "without x-max-length"}, &declaration{classic, nil}},
		"dead, TTL":       {".dead", declaration{classic, amqp.Table{"x-message-ttl": 60000}}, nil, []string{"warn  dead letters ", "without x-message-ttl"}, &declaration{classic, nil}},
		"dead, transient": {".dead", declaration{transient(false, false), nil}, nil, []string{"warn  dead letters ", "as durable"}, &declaration{classic, nil}},
		"wait queue":      {".wait.30s", declaration{quorum, amqp.Table{"x-message-ttl": 31000}}, nil, []string{"FAIL  wait queues of ", "delete it when it is empty"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			b := withoutQueue(t)
			queue := b.Queue + c.suffix
			if c.suffix != "" {
				b.Must(shared.client.DeclareSource(b.Queue, nil))
			}
			if err := c.wrong.how(queue, c.wrong.arguments); err != nil {
				if strings.Contains(err.Error(), "deprecated") { // newer brokers refuse such a queue, so the case cannot occur
					return
				}
				t.Fatal(err)
			}
			b.followRemedy(fault{c.settings, nil, c.line, func(string) env {
				b.Must(shared.client.Delete(queue))
				if c.right != nil {
					b.Must(c.right.how(queue, c.right.arguments))
				}
				return nil
			}})
		})
	}
	t.Run("no exchange", func(t *testing.T) {
		b := withQueue(t)
		b.followRemedy(fault{env{"DEADLETTER_MODE": "reject"}, nil, []string{"warn  queue ", "broker drops dead letters"}, func(line string) env {
			return env{"DEADLETTER_MODE": submatch(t, line, `set DEADLETTER_MODE=(\w+)`)}
		}})
	})
}

// TestRemedyOfAnExchangeThatIsMissing: the broker accepts its name anyway, and drops what it should dead-letter.
func TestRemedyOfAnExchangeThatIsMissing(t *testing.T) {
	b := withoutQueue(t)
	exchange := b.Queue + ".graveyard"
	b.Must(shared.client.DeclareSource(b.Queue, amqp.Table{"x-dead-letter-exchange": exchange}))
	b.followRemedy(fault{env{"DEADLETTER_MODE": "reject"}, nil, []string{"FAIL  queue ", exchange + " does not exist", "declare the exchange and bind a queue to it"}, func(string) env {
		b.Must(shared.client.DeclareExchange(exchange, "fanout"))
		b.Must(shared.client.DeclareClassic(exchange, nil))
		b.Must(shared.client.Bind(exchange, "", exchange))
		return nil
	}})
}
