//go:build e2e

package deadletters

import (
	"bytes"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// publishWithPriority publishes a message whose priority is written as this text, or that has none. Like readPriorities,
// it uses the management API, because the AMQP library takes the priority 0 for none.
func publishWithPriority(d *fixture.Deployment, m amqp.Publishing, priority string) {
	d.Helper()
	properties := fixture.Object{"message_id": m.MessageId, "delivery_mode": m.DeliveryMode}
	if number, err := strconv.Atoi(priority); err == nil {
		properties["priority"] = number
	}

	var answer struct{ Routed bool }
	request := fixture.Object{"routing_key": d.Queue, "properties": properties, "payload": string(m.Body), "payload_encoding": "string"}
	d.Manage(http.MethodPost, "exchanges/%2F/amq.default/publish", request, &answer)
	must.Equal(d, "routed", true, answer.Routed)
}

// readPriorities waits for n messages in a queue, and returns their priorities by ID. The messages stay in the queue.
func readPriorities(d *fixture.Deployment, queue string, n int) map[string]string {
	d.Helper()
	d.WaitDepth(queue, n)

	var messages []struct {
		Properties struct {
			ID       string `json:"message_id"`
			Mode     int    `json:"delivery_mode"`
			Priority *int
			Headers  map[string]any
		}
	}
	request := fixture.Object{"count": n, "ackmode": "ack_requeue_true", "encoding": "auto", "truncate": 1}
	d.Manage(http.MethodPost, "queues/%2F/"+queue+"/get", request, &messages)
	d.WaitDepth(queue, n)

	priorities := map[string]string{}
	for _, m := range messages {
		priorities[m.Properties.ID] = "none"
		if m.Properties.Priority != nil {
			priorities[m.Properties.ID] = strconv.Itoa(*m.Properties.Priority)
		}

		must.Equal(d, "delivery mode", 2, m.Properties.Mode)
		must.Omit(d, strings.Join(slices.Collect(maps.Keys(m.Properties.Headers)), " "), "zero")
	}
	return priorities
}

func TestAnotherClientSeesThePriorityOfEveryCopy(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusInternalServerError} })
	d.Redeclare(d.Dead, d.Client.DeclareQuorum, nil)
	d.Defaults = fixture.Env{"FORWARD_BRAKE_AFTER": "0"} // every request fails, and the brake would hold the retries

	want := map[string]string{"lowest": "0", "without": "none", "highest": "255"}
	for id, priority := range want {
		publishWithPriority(d, fixture.Message(id), priority)
	}

	replica := d.Start(fixture.Retry500, fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "3s", "RETRY_MAX_ATTEMPTS": "100"})
	for id := range want {
		replica.WaitLog("settled", "id", id, "fate", "parked")
	}
	replica.Terminate()

	afterWait := maps.Clone(want)
	if version := fixture.BrokerVersion(t); version >= 400 && version <= 402 {
		afterWait["highest"] = "none" // it would make others overstay
	}
	must.Equal(t, "after a wait queue", afterWait, readPriorities(d, d.Queue, len(want)))

	rejectAll := func() {
		replica := d.Start()
		d.WaitDepth(d.Dead, len(want))
		replica.Terminate()
	}
	d.Service.Behave(func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusUnprocessableEntity} })
	rejectAll()
	must.Equal(t, "dead letters", want, readPriorities(d, d.Dead, len(want)))

	useUpReturns(d, len(want))
	_, summary := d.ParseRedrive(d.Redrive("--dry-run", "--json"))
	must.Equal(t, "moved", len(want), summary.MovedToEnd)
	must.Equal(t, "moved dead letters", want, readPriorities(d, d.Dead, len(want)))

	file := filepath.Join(t.TempDir(), "export.jsonl")
	d.Must(os.WriteFile(file, []byte(d.RunDeadLetters("export")), 0o600))
	d.Take(d.Dead, len(want))
	d.RunDeadLetters("import", file)
	must.Equal(t, "imported", want, readPriorities(d, d.Dead, len(want)))

	d.WantPutBack(len(want))
	must.Equal(t, "redriven", want, readPriorities(d, d.Queue, len(want)))

	rejectAll()
	d.Must(os.WriteFile(file, []byte(`{"corrected":1}`), 0o600))
	for id := range want {
		d.RunDeadLetters("edit", "--id", id, "--no-backup", "--yes", "--file", file)
	}
	must.Equal(t, "edited", want, readPriorities(d, d.Queue, len(want)))
}

// publishLargeDeadLetters gives every nth dead letter the priority 0, and the others none. The management API would take
// minutes for hundreds.
func publishLargeDeadLetters(d *fixture.Deployment, ids []string, nth int) {
	client, err := testkit.DialWithZeroPriority(d.Broker.URL)
	d.Must(err)

	var messages []testkit.Message
	for i, id := range ids {
		dead := fixture.NewDeadLetter(d.Queue, id, nil)
		dead.Body = bytes.Repeat([]byte("x"), 10_000)
		if i%nth == 0 {
			dead = testkit.WithZeroPriority(dead)
		}
		messages = append(messages, testkit.Message{RoutingKey: d.Dead, Publishing: dead})
	}
	d.Must(client.Publish(d.Ctx, messages...))

	d.WaitDepth(d.Dead, len(ids))
	d.Must(client.Close())
}

// Since RabbitMQ 4.3, the copies of dead letters without a priority overtake those with the priority 0.
func TestAnExportOfATeamsQueueIsNotOvertakenByItsCopies(t *testing.T) {
	t.Parallel()

	for name, nth := range map[string]int{"all with 0": 1, "half with 0": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newCountingDeployment(t)

			ids := fixture.IDs("order", 400)
			publishLargeDeadLetters(d, ids, nth)
			useUpReturns(d, 1)

			export := d.RunDeadLetters("export", "--from", d.Dead)
			for _, id := range ids {
				must.Equal(t, "lines of "+id, 1, strings.Count(export, `"id":"`+id+`"`))
			}
			must.Equal(t, "lines with the priority 0", len(ids)/nth, strings.Count(export, `"priority":0`))
			d.WaitDepth(d.Dead, len(ids))
		})
	}
}
