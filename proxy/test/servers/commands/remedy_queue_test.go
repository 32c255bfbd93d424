//go:build e2e

package commands

import (
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

var rejecting = fixture.RetryPolicy.With(fixture.Env{"DEADLETTER_MODE": "reject"})

// TestRemediesOfTheQueues: what a queue was declared with cannot be changed, and the line says so.
func TestRemediesOfTheQueues(t *testing.T) {
	t.Parallel()
	client := fixture.New(t).Dial(fixture.Shared.Broker.URL)
	classic, quorum := client.DeclareClassic, client.DeclareQuorum
	transient := func(durable, autoDelete bool) func(string, amqp.Table) error {
		return func(name string, _ amqp.Table) error {
			connection, err := testkit.Connect(fixture.Shared.Broker.URL)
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
	}
	type declaration struct {
		how       func(string, amqp.Table) error
		arguments amqp.Table
	}
	inOrder := fixture.RetryPolicy.With(fixture.Env{"ORDERING": "queue"})
	for name, c := range map[string]struct {
		suffix   string // of the queue that is wrong
		wrong    declaration
		settings fixture.Env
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
			t.Parallel()
			d := fixture.NewSecuredDeployment(t)
			queue := d.Queue + c.suffix
			if c.suffix != "" {
				d.Must(d.Client.DeclareSource(d.Queue, nil))
			}
			if err := c.wrong.how(queue, c.wrong.arguments); err != nil {
				if strings.Contains(err.Error(), "deprecated") { // newer brokers refuse such a queue, so the case cannot occur
					return
				}
				t.Fatal(err)
			}
			followRemedy(d, fault{c.settings, nil, c.line, func(string) fixture.Env {
				d.Must(d.Client.Delete(queue))
				if c.right != nil {
					d.Must(c.right.how(queue, c.right.arguments))
				}
				return nil
			}})
		})
	}
	t.Run("no exchange", func(t *testing.T) {
		t.Parallel()
		d := fixture.NewSecuredDeployment(t)
		d.Declare(d.Queue)
		followRemedy(d, fault{rejecting, nil, []string{"warn  queue ", "broker drops dead letters"}, func(line string) fixture.Env {
			return fixture.Env{"DEADLETTER_MODE": fixture.Submatch(t, line, `set DEADLETTER_MODE=(\w+)`)}
		}})
	})
}

// TestRemedyOfAnExchangeThatIsMissing: the broker accepts its name anyway, and drops what it should dead-letter.
func TestRemedyOfAnExchangeThatIsMissing(t *testing.T) {
	t.Parallel()
	d := fixture.NewSecuredDeployment(t)
	exchange := d.Queue + ".graveyard"
	d.Must(d.Client.DeclareSource(d.Queue, amqp.Table{"x-dead-letter-exchange": exchange}))
	line := []string{"FAIL  queue ", exchange + " does not exist", "declare the exchange and bind a queue to it"}
	followRemedy(d, fault{rejecting, nil, line, func(string) fixture.Env {
		d.Must(d.Client.DeclareExchange(exchange, "fanout"))
		d.Must(d.Client.DeclareClassic(exchange, nil))
		d.Must(d.Client.Bind(exchange, "", exchange))
		return nil
	}})
}
