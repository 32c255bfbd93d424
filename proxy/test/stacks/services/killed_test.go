//go:build stacks

package services

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/testkit"
)

// testKilled: processes are killed in the middle of requests, before their work and after it. Only those requests are sent again, and
// they say that the work may be done.
func testKilled(t *testing.T, k kind, h *host) {
	again := timeLimit // when an interrupted request is retried: after the last process was killed
	if k.alone {
		again *= 3 // each kill is followed by a restart
	}
	s := newServerTest(t, h, retryPolicy, withOneAtATime(k, env{"FORWARD_TIMEOUT": again.String()}))
	before, after := s.publishVictims(k)
	fates := map[string]fate{}
	for _, m := range before {
		fates[m.id] = fate{requests: 2, works: 1}
	}
	for _, m := range after {
		fates[m.id] = fate{requests: 2, works: 2}
	}
	s.settled(fates)
}

// testKilledDeadletter is the same under the default policy, which sends none of them again.
func testKilledDeadletter(t *testing.T, k kind, h *host) {
	s := newServerTest(t, h, withOneAtATime(k, env{}))
	s.wantVictimsDead(k)
}

// wantVictimsDead publishes victims, and wants one request and a dead letter of each.
func (s *serverTest) wantVictimsDead(k kind) {
	s.Helper()
	before, after := s.publishVictims(k)
	fates := map[string]fate{}
	for _, m := range before {
		fates[m.id] = fate{requests: 1, works: 0, reason: "unknown-outcome", statuses: k.broken()}
	}
	for _, m := range after {
		fates[m.id] = fate{requests: 1, works: 1, reason: "unknown-outcome", statuses: k.broken()}
	}
	s.settled(fates)
}

// withOneAtATime keeps a killed process from taking other requests with it, so that it is known which are cut off.
func withOneAtATime(k kind, settings env) env {
	if k.crowded || k.alone {
		settings["FORWARD_CONCURRENCY"] = "1"
	}
	return settings
}

// publishVictims publishes messages that kill the process that serves them, before and after the work, amid others. If the kill
// leaves no listener, the others are published once it is gone: while the process exits, the kernel accepts connections that are
// never read, and requests on them have an unknown outcome.
func (s *serverTest) publishVictims(k kind) (before, after []message) {
	s.Helper()
	const victims = 3
	for range victims {
		before = append(before, s.publishVictim(k, "before"))
		after = append(after, s.publishVictim(k, "after"))
	}
	return before, after
}

// publishVictim publishes one, and others after it.
func (s *serverTest) publishVictim(k kind, when string) message {
	s.Helper()
	victim := s.batch(when, 1, amqp.Table{"do": "die-" + when})[0]
	s.publish(victim)
	s.victims++
	switch {
	case k.alone:
		select {
		case <-s.host.keepers[0].deaths:
		case <-s.Ctx.Done():
			s.Fatalf("%s killed nobody", victim.id)
		}
	case k.crowded: // the process that distributes connections must notice the kill first
		s.awaitMetric(`rabbitonce_request_seconds_count{outcome="unknown",queue=%q}`, s.victims)
		testkit.Sleep(s.Ctx, 300*time.Millisecond)
	}

	bystanders := s.batch("bystander", 4, nil)
	s.publish(bystanders...)
	if k.alone {
		s.done(bystanders...) // a slow restart returns them to the queue, where the next victim could overtake them
	}
	return victim
}

// broken are the statuses that dead letters may have after a process was killed.
func (k kind) broken() []string {
	if k.hangsUp {
		return []string{k.front, ""}
	}
	return []string{k.front}
}
