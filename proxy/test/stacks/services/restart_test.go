//go:build stacks

package services

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// restartKind is a server that finishes its requests at SIGTERM. It is the first program of its host.
type restartKind struct {
	name        string
	start       func(*host)
	concurrency int
	mayDrop     int // requests in all restarts
}

func restartKinds() []restartKind {
	withShortListenQueue := func(h *host) {
		runGunicorn(h, []string{h.addr}, "--workers", strconv.Itoa(workers), "--backlog", "2")
	}

	return []restartKind{
		{"gunicorn", startGunicorn, workers, 0},
		{"gunicorn-socket", startGunicornOnSocket, workers, 0},
		{"gunicorn-full-queue", withShortListenQueue, 8 * workers, 0},
		{"uvicorn", startUvicorn, workers, 0},
		{"puma", startPuma, workers, 0},
		{"uwsgi", startUWSGI, workers, 0},

		// Node can end a connection in the instant between a request's two writes, and a busy machine stretches that instant.
		{"node", startClosingNode, workers, 1},
		{"docker-node", behindDockersProxy(startClosingNode), workers, 1},
	}
}

// TestServersThatRestartWithoutADrain has the default policy, under which every doubt is a dead letter.
func TestServersThatRestartWithoutADrain(t *testing.T) {
	for _, k := range restartKinds() {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			h.timeLimit = patientTimeout
			h.writePages()
			k.start(h)

			t.Run("graceful", func(t *testing.T) { k.testGracefulRestarts(t, h) })
			t.Run("killed-before-the-body", func(t *testing.T) { testKilledBeforeTheBody(t, h) })
		})
	}
}

func (k restartKind) testGracefulRestarts(t *testing.T, h *host) {
	const restarts = 5
	order := situation{steps: "read, sleep 500, save, answer 200 ok"}
	s := newServerTest(t, h, env{"FORWARD_CONCURRENCY": strconv.Itoa(k.concurrency)})

	var all []message
	for range restarts {
		load := s.batch("load", k.concurrency+3*workers, amqp.Table{"steps": order.steps})
		s.publish(load...)
		s.ended(len(all) + workers)
		s.busy()

		s.Must(h.keepers[0].restart())
		all = append(all, load...)
	}

	s.ended(len(all))
	dropped := s.letters(s.deadLetters())
	s.emptied()
	if len(dropped) > k.mayDrop {
		t.Errorf("%d dead letters, want at most %d: %v", len(dropped), k.mayDrop, dropped)
	}

	// The audit would wait for the handler of a dead letter.
	done := slices.DeleteFunc(all, func(m message) bool { return len(dropped[m.id]) > 0 })
	must.Equal(t, "books", books{}, h.audit(s.Test, order, done, nil))
}

func (s *serverTest) deadLetters() int {
	return int(s.metric(`rabbitonce_deliveries_total{outcome="dead_letter",queue=%q}`))
}

// busy waits until every worker has a request. A server that stops in the instant between a request's two writes can still
// drop it, and behind a proxy that instant is longer.
func (s *serverTest) busy() {
	s.Helper()
	s.Eventually("every worker has a request", func() error {
		stories, err := s.host.journal.stories()

		running := 0
		for _, story := range stories {
			if story.isRunning() {
				running++
			}
		}

		hasBacklog := len(stories)+s.deadLetters() < len(s.published)
		if err == nil && running < workers && hasBacklog {
			return fmt.Errorf("%d requests are running", running)
		}
		return err
	})
}

// A handler can save without the body. Its server's reset then looks like that of a connection that was never accepted.
func testKilledBeforeTheBody(t *testing.T, h *host) {
	s := newServerTest(t, h)
	victim := situation{steps: "save, die", bodySize: 100 << 10, single: true}.messages(s.queue)[0]

	s.publish(victim)
	s.ended(1)

	must.Equal(t, "dead letters", 1, len(s.letters(1)[victim.id]))

	s.publish(s.batch("afterwards", 1, amqp.Table{"steps": "read, save, answer 200 ok"})...)
	s.finished(1)
	s.Must(h.keepers[0].do(func(*testkit.Program) error { return nil })) // waits for the end of a restart

	s.emptied()
	must.Equal(t, "executions", 1, len(s.story(victim.id).works))
}

// TestServersWithOneWorker: a prompt 503 comes late only because its request has waited behind others. It must be retried.
func TestServersWithOneWorker(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.writePages()
	runGunicorn(h, []string{h.addr}, "--workers", "1")
	s := newServerTest(t, h)

	slow := s.batch("slow", 1, amqp.Table{"steps": "read, save, sleep 3000, answer 200 ok"})
	s.publish(slow...)
	s.done(slow...)
	s.publish(s.batch("refused", 1, amqp.Table{"steps": "read, answer 503 empty"})...)

	s.awaitMetric(`rabbitonce_request_seconds_count{outcome="defer",queue=%q}`, 1)
	must.Equal(t, "unknown outcomes", 0.0, s.metric(unknownOutcomes))
}
