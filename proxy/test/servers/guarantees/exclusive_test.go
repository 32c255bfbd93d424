//go:build servers

package guarantees

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: claims that are local to a process; busy taken for done, which would lose the message with its holder.
func TestG2DuplicateOnAnotherReplicaAtTheSameTime(t *testing.T) {
	underBothPolicies(t, func(t *testing.T, policy fixture.Env) {
		release := make(chan struct{})
		d := fixture.Deploy(t, shared, fixture.Always(testkit.Action{Wait: release}))
		d.Defaults = policy
		d.Start(single, fixture.Env{"DEDUP_LEASE": "10s"})
		d.Publish("a", "a")
		d.Begun("a", 1) // the first replica is full
		second := d.Start(takeover)
		second.WaitMetric(`rabbitonce_duplicates_total{kind="busy",queue="{queue}"}`, 1)
		d.Outage(time.Second) // time for an ack that must not be sent
		d.Remain(2)
		close(release)
		d.Settled()
		d.Once("a")
	})
}

// Catches: a claim's reply that is good however late it is read: neither given up after a while nor judged by a lease that counts from when the
// claim was sent. A process that was stopped between claim and POST would POST what another has done meanwhile.
func TestG2StoppedBetweenClaimAndPOST(t *testing.T) {
	t.Parallel()
	d, stopped := stopBetweenClaimAndPOST(t, fixture.RetryPolicy)

	d.Answered("a")
	d.Must(stopped.Resume())

	d.Settled()
	d.Flagged(d.Posts("a", 1)[0], 2)
	d.NoDeadLetters()
}

// Catches: the same by default, where the process would POST what an operator may have retried meanwhile.
func TestG2StoppedBetweenClaimAndPOSTUntilTheDeadLetter(t *testing.T) {
	t.Parallel()
	d, stopped := stopBetweenClaimAndPOST(t, nil)

	d.DeadLetter("a", "unknown-outcome")
	d.Must(stopped.Resume())

	d.Settled()
	d.Posts("a", 0)
}

// stopBetweenClaimAndPOST freezes a replica that has claimed the ID a, and gives a second one a duplicate.
func stopBetweenClaimAndPOST(t *testing.T, policy fixture.Env) (*fixture.Deployment, *fixture.Replica) {
	t.Helper()
	d := fixture.Deploy(t, shared, nil)
	d.Defaults = policy
	l := d.NewProxies()
	barrier := l.Store.Barrier(testkit.ToClient, d.OnRecord("claim", "a"))
	viaRelay, sendHeartbeats := d.RelayedWithHeartbeats()

	stopped := d.Start(l.Env, viaRelay, takeover, single)
	d.Publish("a")
	d.Must(barrier.Wait(d.Ctx))
	stopped.Freeze()
	sendHeartbeats()
	barrier.Release()

	d.Start(takeover)
	d.Publish("a") // the stopped one's prefetch is full
	return d, stopped
}

// Catches: a result written without proof of the claim: the failure of the stopped one would undo the other's success, and the third copy
// would be POSTed.
func TestG2StoppedDuringThePOST(t *testing.T) {
	t.Parallel()
	d, stopped := stopDuringThePOST(t, fixture.RetryPolicy)

	d.Answered("a")
	d.Must(stopped.Resume())
	d.Emptied()
	d.Publish("a", "b")
	d.Answered("b")

	d.Settled()
	posts := d.Posts("a", 2)
	d.Repeated(posts[0], posts[1])
	d.NoDeadLetters()
}

// Catches: the same by default, where the failure would reopen the record of a dead letter.
func TestG2StoppedDuringThePOSTUntilTheDeadLetter(t *testing.T) {
	t.Parallel()
	d, stopped := stopDuringThePOST(t, nil)

	d.DeadLetter("a", "unknown-outcome")
	d.Must(stopped.Resume())
	d.Emptied()
	d.Publish("a", "b")
	d.Answered("b")

	d.Settled()
	d.Posts("a", 1)
}

// stopDuringThePOST freezes a replica before it reads that the ID a has failed, and gives a second one a duplicate.
func stopDuringThePOST(t *testing.T, policy fixture.Env) (*fixture.Deployment, *fixture.Replica) {
	t.Helper()
	answer := make(chan struct{})
	d := fixture.Deploy(t, shared, func(r testkit.Received) testkit.Action {
		if r.Key == "a" && r.Number == 1 {
			return testkit.Action{Wait: answer, Status: http.StatusNotFound}
		}
		return testkit.Action{}
	})
	d.Defaults = policy
	viaRelay, sendHeartbeats := d.RelayedWithHeartbeats()

	stopped := d.Start(viaRelay, takeover, single)
	d.Publish("a")
	d.Begun("a", 1)
	stopped.Freeze()
	sendHeartbeats()
	close(answer) // the failure waits in the stopped one's socket
	d.AnsweredBy("a", 1)

	d.Start(takeover)
	d.Publish("a")
	return d, stopped
}
