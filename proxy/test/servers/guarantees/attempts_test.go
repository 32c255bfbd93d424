//go:build servers

package guarantees

import (
	"net/http"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: attempts counted in the process: a restart would reset them.
func TestG5AttemptsSurviveARestart(t *testing.T) {
	underBothPolicies(t, func(t *testing.T, policy fixture.Env) {
		d := fixture.Deploy(t, shared, fixture.Always(testkit.Action{Status: http.StatusNotFound}))
		d.Defaults = policy
		settings := fixture.Env{"RETRY_BACKOFF": "15s", "RETRY_HOLD": "5m", "RETRY_MAX_ATTEMPTS": "2"}
		stopped := d.Start(settings)
		d.Publish("a")
		d.AnsweredBy("a", 1)
		stopped.WaitMetric(`rabbitonce_waiting{queue="{queue}"}`, 1) // its wait is recorded
		stopped.Terminate()
		d.Start(settings)
		letter := d.DeadLetter("a", "attempts-exhausted")
		if letter.Headers["x-rabbitonce-attempts"] != int64(2) || letter.Headers["x-rabbitonce-status"] != int64(404) {
			t.Errorf("headers of the dead letter: %v", letter.Headers)
		}
		d.Settled()
		d.Posts("a", 2)
	})
}

// Catches: a connection that breaks after the request was sent taken for a failure, for a success or for an unreachable service.
func TestG4BrokenConnectionIsUnknown(t *testing.T) {
	t.Parallel()
	d := fixture.Deploy(t, shared, fixture.First(testkit.Action{Reset: true}))
	r := d.Start(takeover, fixture.RetryPolicy)
	d.Publish("a")
	d.Answered("a")
	r.WaitMetric(`rabbitonce_request_seconds_count{outcome="unknown",queue="{queue}"}`, 1)
	d.Settled()
	posts := d.Posts("a", 2)
	d.Repeated(posts[0], posts[1])
	d.NoDeadLetters()
}
