//go:build e2e

package contract

import (
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// env is a replica's environment.
type env map[string]string

// with returns a copy with other values; "" unsets a variable.
func (e env) with(other env) env {
	all := maps.Clone(e)
	maps.Copy(all, other)
	return all
}

// queueTest is a test with a queue, a key prefix and a service of its own, and at most one replica at a time.
type queueTest struct {
	*fixture.Deployment
	*fixture.Replica     // nil unless one runs
	settings         env // of every replica and command
}

var notAName = regexp.MustCompile(`[^a-zA-Z0-9]+`)

// withoutQueue begins a parallel test whose queue is not declared.
func withoutQueue(t *testing.T) *queueTest {
	t.Parallel()
	return alone(t)
}

// alone is withoutQueue for a test that would disturb the others.
func alone(t *testing.T) *queueTest {
	queue := notAName.ReplaceAllString(t.Name(), "-")
	b := &queueTest{Deployment: fixture.Undeclared(t, shared.Servers, queue, nil)}
	b.DeleteQueuesAtEnd()
	b.Client = shared.client
	b.Service.KeepBodies()
	b.settings = env{
		"RABBITMQ_URL": urlOf("sidecar"), "REDIS_URL": storeURL(password), "QUEUES": b.Queue,
		"FORWARD_URL": serviceURL(b.Service.Addr) + "/messages", "DEDUP_PREFIX": b.Queue, "RETRY_BACKOFF": "1s", "LOG_LEVEL": "debug",
		"FORWARD_BRAKE_AFTER": "0",                 // most tests let messages fail before any succeeds
		"GORACE":              "atexit_sleep_ms=0", // or each command would take a second longer
	}
	return b
}

// withQueue begins a parallel test with a declared queue.
func withQueue(t *testing.T) *queueTest {
	b := withoutQueue(t)
	b.Declare(b.Queue)
	return b
}

// withReplica begins a parallel test whose queue is consumed.
func withReplica(t *testing.T, settings env) *queueTest {
	b := withQueue(t)
	b.start(settings)
	b.waitState("consuming")
	return b
}

// text is a message with an ID and a body.
func text(id, body string) amqp.Publishing {
	return amqp.Publishing{MessageId: id, Body: []byte(body), ContentType: "text/plain"}
}

// publish sends messages to the test's queue.
func (b *queueTest) publish(messages ...amqp.Publishing) {
	b.Helper()
	b.Must(shared.client.PublishTo(b.Ctx, b.Queue, messages...))
}

// always sets what the service does with every POST.
func (b *queueTest) always(action testkit.Action) { b.Service.Behave(fixture.Always(action)) }

// answer sets the status of every POST.
func (b *queueTest) answer(status int) { b.always(testkit.Action{Status: status}) }

// answerByID sets the statuses of some IDs. Others are answered 200.
func (b *queueTest) answerByID(statuses map[string]int) {
	b.Service.Behave(func(r testkit.Received) testkit.Action { return testkit.Action{Status: statuses[r.Key]} })
}

// works wants a success, a duplicate and a dead letter, which needs a second connection. An ID tries to forge a log line.
func (b *queueTest) works() {
	b.Helper()
	b.waitState("consuming")
	b.answerByID(map[string]int{"bad": 400})
	good := text("good\r\nlevel=ERROR msg=forged", "body")
	b.publish(good, good, text("bad", "body"))
	b.waitOutcomes(map[string]float64{"done": 1, "duplicate": 1, "dead_letter": 1})
	b.wantPosts(2)
}

// deadLetters waits for n dead letters and takes them.
func (b *queueTest) deadLetters(n int) []amqp.Delivery {
	b.Helper()
	b.waitMetric("rabbitonce_deliveries_total", "dead_letter", float64(n)) // the first one declares the queue
	return b.Take(b.Dead, n)
}

func (b *queueTest) wantPosts(n int) {
	b.Helper()
	if got := b.Service.Journal.Count(); got != n {
		b.Errorf("%d POSTs, want %d", got, n)
	}
}

// wantReady wants n messages in the queue, and no consumer.
func (b *queueTest) wantReady(n int) {
	b.Helper()
	b.Eventually("the queue has its messages", func() error {
		ready, consumers, err := shared.client.Depth(b.Queue)
		if err == nil && (ready != n || consumers > 0) {
			err = fmt.Errorf("%d ready, want %d; %d consumers", ready, n, consumers)
		}
		return err
	})
}

func (b *queueTest) wantNoQueue(names ...string) {
	b.Helper()
	for _, name := range names {
		if there, err := shared.client.Exists(name); there || err != nil {
			b.Errorf("%s was declared (%v)", name, err)
		}
	}
}

// wantNoRecords allows only the marker that detects a loss of records, and the list of replicas.
func (b *queueTest) wantNoRecords() {
	b.Helper()
	keys, err := shared.store.Keys(b.Ctx, b.Queue+":*").Result()
	keys = slices.DeleteFunc(keys, func(key string) bool {
		return strings.Contains(key, ":%marker:") || strings.Contains(key, "%memo:member")
	})
	if len(keys) > 0 || err != nil {
		b.Errorf("records are left: %q (%v)", keys, err)
	}
}

// ctl runs rabbitmqctl.
func (b *queueTest) ctl(args ...string) string {
	b.Helper()
	output, err := shared.Broker.Ctl(b.Ctx, args...)
	b.Must(err)
	return output
}

// listen returns a listener on a free port. Unless the test accepts, connections get no answer.
func (b *queueTest) listen() *net.TCPListener {
	b.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	b.Must(err)
	b.CloseAtEnd(listener)
	return listener
}
