package contract

import (
	"os/exec"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/doctest"
)

// pageAndInspect returns the two places where an operator reads about the queue.
func (b *bench) pageAndInspect() []string {
	b.t.Helper()
	_, page, err := b.Get(within(b.t), "/")
	must(b.t, err)
	_, output := b.inspect(env{"ADMIN_ADDR": b.adminAddr()})
	return []string{string(page), output}
}

func omits(t *testing.T, output string, words ...string) {
	t.Helper()
	for _, w := range words {
		if strings.Contains(output, w) {
			t.Errorf("%q must not be in:\n%s", w, output)
		}
	}
}

// TestDeletedQueueIsReportedAsLoss also runs the printed command, for a name that needs QUEUES_VERBATIM and quoting.
func TestDeletedQueueIsReportedAsLoss(t *testing.T) {
	t.Parallel()
	b := &bench{t: t, queue: nameOf(t) + "; it's #1", service: startService(t)}
	must(t, shared.client.DeclareSource(b.queue, nil))
	b.replica = launch(t, b.env().with(env{"QUEUES_VERBATIM": "true", "DEDUP_PREFIX": nameOf(t)}))
	b.waitState("consuming")
	must(t, shared.client.Delete(b.queue))
	b.waitMissing("NOT_FOUND", "are lost")
	told := b.pageAndInspect()
	for _, output := range append(told, doctest.Read(t, "docs/runbooks/RabbitonceQueueNotConsumed.md")) {
		says(t, output, "are lost", "bindings")
		omits(t, output, "Messages wait in the queue")
	}
	says(t, told[0], "rabbitmqctl import_definitions")
	script := `ctl=$1; rabbitmqctl() { sh -c "$ctl" rabbitmqctl "$@"; }; ` + toldTo(t, told[1], `(f=.* import_definitions .* rm "\$f")`)
	follow := func() {
		if output, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", shared.Broker.CtlScript()).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, output)
		}
	}
	follow()
	b.waitState("consuming")
	b.publish(text("one", "body"))
	b.waitPosts(1)

	// The command may come late, when the queue's owner has declared it differently and published to it.
	b.stop()
	must(t, shared.client.Delete(b.queue))
	must(t, shared.client.DeclareClassic(b.queue, amqp.Table{"x-max-length": 10}))
	b.publish(text("two", "body"))
	follow()
	must(t, shared.client.DeclareClassic(b.queue, amqp.Table{"x-max-length": 10}))
	if left, err := shared.client.Drain(b.queue); len(left) != 1 {
		t.Errorf("the owner's queue has %d messages (%v), want 1", len(left), err)
	}
}

func TestFirstMessagesShowAtOnce(t *testing.T) {
	t.Parallel()
	b := newBench(t, nil)
	b.publish(text("one", "body"), text("", "no ID"))
	b.waitOutcomes(map[string]float64{"done": 1, "dead_letter": 1})
	for _, output := range b.pageAndInspect() {
		says(t, output, "dead-lettered in the last 15 minutes")
		omits(t, output, "No message arrived", "No message succeeded")
	}
}

func TestUndecodableMessageIsExplained(t *testing.T) {
	t.Parallel()
	b, m := newBench(t, nil), text("deep", "body")
	for range 100 {
		m.Headers = amqp.Table{"t": m.Headers}
	}
	b.publish(m)
	b.waitMetrics(func(m samples) bool {
		return m.byLabel("rabbitonce_session_ends_total", b.queue, "why")["undecodable"] >= 2
	})
	b.waitMissing("move only the first message", "Do not purge")
	for _, output := range b.pageAndInspect() {
		says(t, output, "Move only this message")
		omits(t, output, "No message arrived", "knows of no message", "keeps retrying")
	}
}
