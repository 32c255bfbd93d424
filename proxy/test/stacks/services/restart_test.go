//go:build stacks

package services

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// restartKind is a server that finishes its requests at SIGTERM. It is the first program of its host.
type restartKind struct {
	name  string
	start func(*host)
}

func restartKinds() []restartKind {
	return []restartKind{
		{"gunicorn", startGunicorn},
		{"gunicorn-socket", startGunicornOnSocket},
		{"uvicorn", startUvicorn},
		{"puma", startPuma},
		{"uwsgi", startUWSGI},
		{"node", startClosingNode},
		{"docker-node", behindDockersProxy(startClosingNode)},
	}
}

// TestServersThatRestart has the default policy, under which every doubt is a dead letter.
func TestServersThatRestart(t *testing.T) {
	for _, k := range restartKinds() {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			h.timeLimit = patientTimeout
			h.writePages()
			k.start(h)

			t.Run("drained", func(t *testing.T) { testDrainedRestarts(t, h) })
			t.Run("killed-before-the-body", func(t *testing.T) { testKilledBeforeTheBody(t, h) })
		})
	}
}

// testDrainedRestarts takes the manual's three steps.
func testDrainedRestarts(t *testing.T, h *host) {
	o := newOperator(t, h)
	s := newServerTest(t, h, o.settings())

	s.restartUnderLoad(func() {
		o.mustRun("sudo rabbitonce drain")
		s.Must(h.keepers[0].restart())
		o.mustRun("sudo rabbitonce drain --undo")
	})
}

const (
	restarts  = 5
	orderTime = 500 * time.Millisecond // of the handler
)

// restartUnderLoad calls restart while every worker has a request and more messages wait. It wants each message saved once,
// and no dead letter. It ends the replica.
func (s *serverTest) restartUnderLoad(restart func()) {
	s.Helper()
	order := situation{steps: fmt.Sprintf("read, sleep %d, save, answer 200 ok", orderTime.Milliseconds())}

	for range restarts {
		before := len(s.published)
		s.publish(s.batch("load", 4*workers, amqp.Table{"steps": order.steps})...)
		s.saved(before + workers)
		s.busy()

		s.publishDuring(restart, order)
	}

	s.saved(len(s.published))
	s.emptied()
	must.Equal(s, "books", books{}, s.host.audit(s.Test, order, slices.Collect(maps.Values(s.published)), nil))
}

// publishDuring keeps a backlog of orders for as long as a command takes.
func (s *serverTest) publishDuring(command func(), order situation) {
	ctx, stop := context.WithCancel(s.Ctx)
	var publishing sync.WaitGroup
	defer publishing.Wait()
	defer stop()

	publishing.Go(func() {
		for ; ctx.Err() == nil; testkit.Sleep(ctx, orderTime) {
			ready, _, err := s.client.Depth(s.queue)
			s.Must(err)

			if ready < 4*workers {
				s.publish(s.batch("meanwhile", workers, amqp.Table{"steps": order.steps})...)
			}
		}
	})
	command()
}

// saved waits until the service has saved n messages. A dead letter ends the test.
func (s *serverTest) saved(n int) {
	s.Helper()
	s.Until("messages are saved", func() (bool, error) {
		dead, _, err := s.client.Depth(s.dead)
		s.Must(err)
		if dead > 0 {
			s.Fatalf("dead letters: %v", s.letters(dead))
		}

		stories, err := s.host.journal.stories()
		maps.DeleteFunc(stories, func(_ string, story story) bool { return len(story.works) == 0 })
		return len(stories) >= n, err
	})
}

// busy waits until every worker has a request, unless no message is left for it.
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

		hasBacklog := len(stories) < len(s.published)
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

	s.Must(h.keepers[0].do(func(*testkit.Program) error { return nil })) // waits for the end of a restart
	s.publish(s.batch("afterwards", 1, amqp.Table{"steps": "read, save, answer 200 ok"})...)
	s.finished(1)

	s.emptied()
	must.Equal(t, "executions", 1, len(s.story(victim.id).works))
}

// TestServersWithOneWorker: a prompt 503 comes late if its request has waited in the server behind another. It is then an unknown
// outcome. With the manual's concurrency, the message waits in rabbitonce instead, and is deferred.
func TestServersWithOneWorker(t *testing.T) {
	const deferrals = `rabbitonce_request_seconds_count{outcome="defer",queue=%q}`

	for name, c := range map[string]struct{ concurrency, want, notWanted string }{
		"gunicorn/more-requests-than-workers": {"", unknownOutcomes, deferrals},
		"gunicorn/one-request-at-a-time":      {"1", deferrals, unknownOutcomes},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			h.writePages()
			runGunicorn(h, []string{h.addr}, "--workers", "1")
			s := newServerTest(t, h, env{"FORWARD_CONCURRENCY": c.concurrency})

			slow := s.batch("slow", 1, amqp.Table{"steps": "read, save, sleep 10000, answer 200 ok"})
			s.publish(slow...)
			s.done(slow...)
			s.publish(s.batch("refused", 1, amqp.Table{"steps": "read, answer 503 empty"})...)

			s.awaitMetric(c.want, 1)
			must.Equal(t, "other outcomes", 0.0, s.metric(c.notWanted))
		})
	}
}
