//go:build stacks

package services

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestServersAsTheManualConfiguresThem runs each configuration of docs/4-options/proxies.md, and the hazards that the page warns of.
func TestServersAsTheManualConfiguresThem(t *testing.T) {
	t.Parallel()
	for _, r := range recipes() {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			t.Run("recipe-killed-and-away", func(t *testing.T) { r.testKilledAndAway(t, nil) })
			t.Run("recipe-killed-under-the-default-policy", r.testKilledUnderTheDefaultPolicy)
			if !r.php {
				t.Run("recipe-broken-answers", r.testBrokenAnswers)
			}
			for _, z := range hazards()[r.name] {
				t.Run("hazard-"+z.name, func(t *testing.T) { z.test(t, r) })
			}
		})
	}
}

const pausedForService = `rabbitonce_queue_paused{queue=%q,why="service"}`

// testKilledAndAway: the service is killed between its work and its answer, and stays away for longer than all retries take.
func (r recipe) testKilledAndAway(t *testing.T, settings env) {
	t.Parallel()
	s := r.start(t, retryPolicy, env{"FORWARD_TIMEOUT": timeLimit.String()}, settings)
	s.publish(s.batch("before", 2*workers, nil)...)
	s.finished(2 * workers)

	victim := s.killAfterWork()
	s.publish(s.batch("meanwhile", 20, nil)...)
	s.awaitMetric(pausedForService, 1)
	testkit.Sleep(s.Ctx, 4*timeLimit)
	s.Must(s.host.keepers[0].start())

	must.Equal(t, "harm", harm{}, s.harm())
	must.Equal(t, "the interrupted request was repeated", true, len(s.story(victim.id).requests) > 1)
}

// testKilledUnderTheDefaultPolicy: the message whose work is done but not answered is a dead letter, and is not sent again.
func (r recipe) testKilledUnderTheDefaultPolicy(t *testing.T) {
	t.Parallel()
	s := r.start(t)

	victim := s.killAfterWork()
	s.awaitMetric(pausedForService, 1)
	s.Must(s.host.keepers[0].start())
	s.publish(s.batch("afterwards", workers, nil)...)

	must.Equal(t, "harm", harm{Dead: 1}, s.harm())
	must.Equal(t, "requests of the interrupted message", 1, len(s.story(victim.id).requests))
}

// killAfterWork publishes a message, and kills the service when the work is done and not yet answered.
func (s *serverTest) killAfterWork() message {
	s.Helper()
	victim := s.batch("victim", 1, amqp.Table{"do": "hang"})[0]
	s.publish(victim)
	s.done(victim)

	s.Must(s.host.keepers[0].close())
	return victim
}

// testBrokenAnswers: the service lives on, and breaks its answer in each way that it knows, for messages with and without a body.
func (r recipe) testBrokenAnswers(t *testing.T) {
	t.Parallel()
	s := r.start(t, retryPolicy, env{"FORWARD_TIMEOUT": timeLimit.String(), "FORWARD_CONCURRENCY": "1"})

	for _, command := range []string{"drop", "break-headers", "break-chunks", "repeat-encoding"} {
		for _, body := range []string{"", "{}"} {
			s.publish(s.batch("before", 1, nil)...) // leaves a connection that the proxy could reuse
			publishing(command, body)(s)
		}
	}

	must.Equal(t, "harm", harm{}, s.harm())
}
