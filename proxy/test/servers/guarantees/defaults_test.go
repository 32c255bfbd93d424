//go:build servers

package guarantees

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// These tests have only the required settings, and judge by the books of a handler without an inbox. Those that wait for a default
// timeout are in package service.

// withBacklog runs a test with one replica and with two.
func withBacklog(t *testing.T, test func(b *fixture.Backlog, replicas int)) {
	t.Parallel()

	for name, replicas := range map[string]int{"one replica": 1, "two replicas": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(fixture.NewBacklog(fixture.Deploy(t, shared, nil)), replicas)
		})
	}
}

// Catches: a resend after an error that does not come from the handler, which has saved the order.
func TestG9AnErrorInTheHandlersPlaceRepeatsNothing(t *testing.T) {
	const timeLimit = 2500 * time.Millisecond

	withBacklog(t, func(b *fixture.Backlog, replicas int) {
		b.StartReplicas(replicas)

		inDoubt := b.PublishWithFirstAnswers(map[string]testkit.Action{
			"bad-gateway":     {Works: true, Status: http.StatusBadGateway},
			"gateway-timeout": {Works: true, Status: http.StatusGatewayTimeout},
			"time-limit":      {Delay: timeLimit, Works: true, Status: http.StatusServiceUnavailable},
			"dead-worker":     {Works: true, Raw: testkit.RawAnswer(http.StatusInternalServerError, "text/html", testkit.DeadWorkerPage)},
			"reset":           {Works: true, Reset: true},
		})
		b.PublishOrders(20)

		must.Equal(b, "dead letters", inDoubt, b.Audit(inDoubt...))
	})
}

// Catches: a resend after an answer that the handler gives when it has saved the order.
func TestG9AnErrorAfterTheCommitRepeatsNothing(t *testing.T) {
	withBacklog(t, func(b *fixture.Backlog, replicas int) {
		b.StartReplicas(replicas)

		inDoubt := b.PublishWithFirstAnswers(map[string]testkit.Action{
			"exception":  {Works: true, Status: http.StatusInternalServerError, Body: []byte("cannot render the order")},
			"time-limit": {Works: true, Status: http.StatusRequestTimeout},
			"sign-up":    {Works: true, Status: http.StatusFound, Header: http.Header{"Location": {"/accounts/login/"}}},
		})
		b.PublishOrders(20)

		must.Equal(b, "dead letters", inDoubt, b.Audit(inDoubt...))
	})
}

// Catches: a dead letter although the handler has said that it did nothing.
func TestG9APromptFailureIsRetried(t *testing.T) {
	withBacklog(t, func(b *fixture.Backlog, replicas int) {
		b.StartReplicas(replicas)

		failed := b.PublishWithFirstAnswers(map[string]testkit.Action{
			"rolled-back": {Status: http.StatusServiceUnavailable, Body: []byte("the database is down")},
			"rate-limit":  {Status: http.StatusTooManyRequests},
			"busy":        {Status: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"1"}}},
		})

		b.WantAllDoneOnce()
		for _, id := range failed {
			must.Equal(b, "the retry of "+id+" is flagged", false, b.Posts(id, 2)[1].Unknown)
		}
	})
}

// Catches: a resend of a request that the crash has cut off.
func TestG9ACrashOfTheServiceRepeatsNothing(t *testing.T) {
	withBacklog(t, func(b *fixture.Backlog, replicas int) {
		running := b.StartReplicas(replicas)
		inFlight := b.HoldRequests(replicas)

		b.Service.Stop()
		for _, r := range running {
			r.WaitMissing("service")
		}
		b.Release()
		b.Must(b.Service.Start())

		b.Audit(inFlight...)
		for _, id := range inFlight {
			b.Posts(id, 1)
		}
	})
}

// Catches: a claim that is taken ahead and kept through the pause, and an idle connection of the old service taken for a request.
func TestG9ADrainedDeployMakesNoDeadLetter(t *testing.T) {
	withBacklog(t, func(b *fixture.Backlog, replicas int) {
		running := b.StartReplicas(replicas)
		b.HoldRequests(replicas)

		for _, r := range running {
			r.CallAdmin(http.MethodPost, "/queues/"+b.Queue+"/pause")
		}
		b.Release()
		for _, r := range running {
			r.PauseQueue()
		}

		b.Service.Stop()
		b.PublishOrders(5)
		b.Must(b.Service.Start())
		for _, r := range running {
			r.ResumeQueue()
		}

		b.WantAllDoneOnce()
	})
}

// Catches: a claim that is taken ahead and left behind at a shutdown, which the next replica would take for a crash.
func TestG9ARestartMakesNoDeadLetter(t *testing.T) {
	withBacklog(t, func(b *fixture.Backlog, replicas int) {
		stopped := b.StartReplicas(replicas)[0]
		b.HoldRequests(replicas)

		b.Must(stopped.Term())
		stopped.WaitLog("draining")
		b.Release()
		stopped.Exits(0)
		b.Start()

		b.WantAllDoneOnce()
	})
}

// Catches: a success that is forgotten because the store was down when it came.
func TestG9ARestartOfTheStoreRepeatsNothing(t *testing.T) {
	withBacklog(t, func(b *fixture.Backlog, replicas int) {
		b.Redis = b.StartRedis(testkit.RedisOptions{})
		b.StartReplicas(replicas)
		inFlight := b.HoldRequests(replicas)

		b.Must(b.Redis.Kill())
		b.Release()
		b.Answered(inFlight...)
		b.Outage(time.Second)
		b.Must(b.Redis.Start(b.Ctx))

		b.WantAllDoneOnce()
	})
}
