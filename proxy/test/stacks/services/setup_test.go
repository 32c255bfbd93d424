//go:build stacks

package services

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// serverTest is one test's corner: a queue with its dead letters, and a replica that brings its messages to a host.
type serverTest struct {
	fixture.Test
	host    *host
	client  *testkit.Client
	replica *testkit.Replica
	env     env // of the replica
	queue   string
	dead    string

	published map[string]message
	victims   int // messages published that kill their process
}

// queueNumber keeps names apart when a test runs more than once.
var queueNumber atomic.Int64

// message is what a test publishes.
type message struct {
	id      string
	body    string
	headers amqp.Table
}

// env are environment variables of a replica.
type env map[string]string

// retryPolicy is for the tests of what is sent again after an unknown outcome.
var retryPolicy = env(fixture.RetryPolicy)

// newServerTest returns a test whose replica is consuming. Later settings win over earlier ones.
func newServerTest(t *testing.T, h *host, settings ...env) *serverTest {
	t.Helper()
	queue := fmt.Sprintf("%s.%d", strings.ReplaceAll(t.Name(), "/", "."), queueNumber.Add(1))
	s := &serverTest{Test: fixture.New(t), host: h, queue: queue, dead: queue + ".dead", published: map[string]message{}}
	h.write("journal", "") // it is read again and again, and what others have left would make that slow
	s.client = s.Dial(shared.Broker.URL)
	s.Must(s.client.DeclareSource(s.queue, nil))
	s.Must(s.client.DeclareSource(s.dead, nil))
	all := env{
		"RABBITMQ_URL": shared.Broker.URL, "REDIS_URL": shared.Redis.URL, "QUEUES": s.queue, "FORWARD_URL": h.url + "/work",
		"DEDUP_PREFIX": s.queue, "LOG_LEVEL": "debug", "RETRY_BACKOFF": "200ms",
		"FORWARD_CONCURRENCY": strconv.Itoa(workers), "SHUTDOWN_GRACE": "2m",
	}
	if h.socket != "" {
		all["FORWARD_URL"] = "unix:" + h.socket + ":/work"
	}
	if h.caFile != "" {
		all["FORWARD_TLS_CA_FILE"] = h.caFile
	}
	for _, more := range settings {
		maps.Copy(all, more)
	}
	s.env = all
	s.replica = s.StartReplica(shared.Binary, all)
	s.Must(s.replica.WaitReady(s.Ctx))
	return s
}

// publish puts messages into the queue and returns when the broker has confirmed them.
func (s *serverTest) publish(messages ...message) {
	s.Helper()
	var publishings []amqp.Publishing
	for _, m := range messages {
		publishings = append(publishings, amqp.Publishing{
			MessageId: m.id, DeliveryMode: amqp.Persistent, ContentType: "application/json", Body: []byte(m.body), Headers: m.headers,
		})
		s.published[m.id] = m
	}
	s.Must(s.client.PublishTo(s.Ctx, s.queue, publishings...))
}

// batch returns n messages with these headers and new IDs that say what they are for.
func (s *serverTest) batch(what string, n int, headers amqp.Table) []message {
	messages := make([]message, n)
	for i := range messages {
		id := fmt.Sprintf("%s.%s-%d", s.queue, what, len(s.published)+i)
		messages[i] = message{id: id, body: fmt.Sprintf("{%q:1}", id), headers: headers}
	}
	return messages
}

// story returns what the service has recorded about a message so far.
func (s *serverTest) story(id string) story {
	s.Helper()
	stories, err := s.host.journal.stories()
	s.Must(err)
	return stories[id]
}

// done waits until the service has done the work of these messages.
func (s *serverTest) done(messages ...message) {
	s.Helper()
	s.Eventually("work is done", func() error {
		stories, err := s.host.journal.stories()
		for _, m := range messages {
			if err == nil && len(stories[m.id].works) == 0 {
				err = fmt.Errorf("%s: %s", m.id, stories[m.id])
			}
		}
		return err
	})
}

// whole wants the body to have arrived as it was published.
func (s *serverTest) whole(m message, l line) {
	s.Helper()
	sum := sha256.Sum256([]byte(m.body))
	if l.Length != len(m.body) || l.SHA256 != hex.EncodeToString(sum[:]) {
		s.Errorf("%s: a body of %d bytes, SHA-256 %s arrived; %d bytes, %x were published", m.id, l.Length, l.SHA256, len(m.body), sum)
	}
}
