//go:build e2e

package contract

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// A stream cannot be settled message by message: nothing in it is sent, and it is asked again only every 30 seconds.
func TestStreamIsRefused(t *testing.T) {
	b := withoutQueue(t)
	b.Must(shared.client.DeclareQuorum(b.Queue, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeStream}))
	began := time.Now()
	b.start(nil)
	b.WaitStatus("refusing the stream", func(s fixture.Status) bool {
		b.publish(text("one", "body")) // a consumer of a stream begins at its end
		return s.Queues[0].Consumer.Why == "stream"
	})
	b.waitMissing("consumer", "stream", "quorum or classic")
	for range 20 {
		b.publish(text("one", "body"))
		time.Sleep(50 * time.Millisecond)
	}
	if ends := b.metric("rabbitonce_session_ends_total")["stream"]; ends > 1+time.Since(began).Seconds()/30 {
		t.Errorf("%v sessions in %v", ends, time.Since(began))
	}
	b.wantPosts(0)
}

// A message that was copied out of a stream may still carry its offset.
func TestStreamOffsetAloneIsHarmless(t *testing.T) {
	b := withReplica(t, nil)
	b.publish(amqp.Publishing{MessageId: "one", Headers: amqp.Table{"x-stream-offset": int64(7)}}, text("two", "body"))
	b.waitOutcomes(map[string]float64{"done": 2})
}

// A missing queue is declared as a durable quorum queue, and again when it is deleted.
func TestMissingQueueIsDeclaredOnRequest(t *testing.T) {
	b := withoutQueue(t)
	b.start(env{"RABBITMQ_DECLARE": "true"})
	b.waitState("consuming")
	b.waitWarning("was declared")                     // a misspelt name would make one, too
	b.Must(shared.client.DeclareQuorum(b.Queue, nil)) // refused for another kind
	b.Must(shared.client.Delete(b.Queue))
	b.waitMetric("rabbitonce_session_ends_total", "cancelled", 1)
	b.works()
}

func TestExistingQueueIsNotDeclared(t *testing.T) {
	b := withoutQueue(t)
	b.Must(shared.client.DeclareClassic(b.Queue, amqp.Table{"x-max-priority": int8(3)}))
	b.start(env{"RABBITMQ_DECLARE": "true"})
	b.works()
}

// pageAndInspect returns the two places where an operator reads about the queue.
func (b *queueTest) pageAndInspect() []string {
	b.Helper()
	return []string{b.get("/"), b.inspect(b.admin(), 0)}
}

// TestDeletedQueueIsReportedAsLoss also runs the printed command, for a name that needs QUEUES_VERBATIM and quoting.
func TestDeletedQueueIsReportedAsLoss(t *testing.T) {
	b := withoutQueue(t)
	b.Queue += "; it's #1"
	b.settings["QUEUES"], b.settings["QUEUES_VERBATIM"] = b.Queue, "true"
	b.Must(shared.client.DeclareSource(b.Queue, nil))
	b.start(nil)
	b.waitState("consuming")
	b.Must(shared.client.Delete(b.Queue))
	b.waitMissing("NOT_FOUND", "are lost")
	told := b.pageAndInspect()
	for _, output := range told {
		must.Contain(t, output, "are lost", "bindings")
		must.Omit(t, output, "Messages wait in the queue")
	}
	must.Contain(t, told[0], "rabbitmqctl import_definitions")
	script := `ctl=$1; rabbitmqctl() { sh -c "$ctl" rabbitmqctl "$@"; }; ` + submatch(t, told[1], `(f=.* import_definitions .* rm "\$f")`)
	follow := func() {
		if output, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", shared.Broker.CtlScript()).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, output)
		}
	}
	follow()
	b.works()

	// The command may come late, when the queue's owner has declared it differently and published to it.
	b.stop()
	b.Must(shared.client.Delete(b.Queue))
	b.Must(shared.client.DeclareClassic(b.Queue, amqp.Table{"x-max-length": 10}))
	b.publish(text("two", "body"))
	follow()
	b.Must(shared.client.DeclareClassic(b.Queue, amqp.Table{"x-max-length": 10}))
	if left, err := shared.client.Drain(b.Queue); len(left) != 1 {
		t.Errorf("the owner's queue has %d messages (%v), want 1", len(left), err)
	}
}

func TestUndecodableMessageIsExplained(t *testing.T) {
	b, m := withReplica(t, nil), text("deep", "body")
	for range 100 {
		m.Headers = amqp.Table{"t": m.Headers}
	}
	b.publish(m)
	b.waitMetric("rabbitonce_session_ends_total", "undecodable", 2)
	b.waitMissing("move only the first message", "Do not purge")
	for _, output := range b.pageAndInspect() {
		must.Contain(t, output, "Move only this message")
		must.Omit(t, output, "No message arrived", "knows of no message", "keeps retrying")
	}
}

// TestMemoryOfManyQueues holds the program to the figures in docs/sizing.md.
func TestMemoryOfManyQueues(t *testing.T) {
	const queues, baseMemory, queueMemory, queueMetrics = 200, 35e6, 0.15e6, 15e3
	must.Contain(t, doctest.Read(t, "docs/sizing.md"), "35 MB + for each queue (0.15 MB", "15 KB")
	b := alone(t) // its queues keep the broker busy
	ch := b.channel()
	names := make([]string, queues)
	for i := range names {
		names[i] = fmt.Sprint("many-", i)
		_, err := ch.QueueDeclare(names[i], true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeClassic})
		b.Must(err)
	}
	b.start(env{"QUEUES": strings.Join(names, ",")})
	b.waitState("consuming")
	for range 3 {
		if size := len(b.get("/metrics")); size > (queues+2)*queueMetrics { // two for the metrics of the process
			t.Errorf("/metrics has %d bytes", size)
		}
	}
	metric := "process_resident_memory_bytes"
	if testkit.RaceEnabled { // the detector's own memory is resident too
		metric = "go_memstats_next_gc_bytes"
	}
	if used := b.metric(metric)[""]; used == 0 || used > baseMemory+queues*queueMemory {
		t.Errorf("%s is %.0f MB", metric, used/1e6)
	}
}
