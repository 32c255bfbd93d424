//go:build e2e

package rollouts

import (
	"sync"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: witnesses that only one version can read, and a slow request that only the present version knows of.
func TestWeeklyThePreviousReleaseSharesAQueueWithASearch(t *testing.T) {
	t.Parallel()
	released := fixture.BuildCommit(t, testkit.ReleasedCommit)

	lock := make(chan struct{})
	unlock := sync.OnceFunc(func() { close(lock) })
	defer unlock()

	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		switch {
		case r.Key == "locked":
			return testkit.Action{Wait: lock, Works: true}
		case r.Number == 1 && r.Key != "witness":
			return testkit.Action{Works: r.Key == "saved", Close: true}
		default:
			return testkit.Action{Works: true}
		}
	})
	settings := searchByID(d).With(fixture.Env{"FORWARD_TIMEOUT": "5s"})

	old := d.StartBinary(released, settings)
	d.Publish("witness")
	old.WaitSettled("done", 1)
	old.PauseQueue()

	// The present version has no success of its own, so these depend on the witness of the other.
	present := d.Start(settings)
	d.Publish("saved", "lost", "locked")
	present.WaitSettled("done", 2)
	present.PauseQueue()

	old.ResumeQueue()
	d.Publish("locked")
	d.DeadLettersAre(d.DeadLetters(2), "locked", "unknown-outcome")
	d.Posts("saved", 1)
	d.Posts("lost", 2)

	present.ResumeQueue()
	unlock()
	d.Answered("locked")
	d.Publish("locked")
	d.Emptied()
	d.Posts("locked", 1)
}
