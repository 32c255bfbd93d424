//go:build e2e

package policies

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// retryNowTest is a deployment in which every wait outlasts the test. A retry that is sent has been brought forward.
type retryNowTest struct {
	*fixture.Deployment
	waitQueue string
}

var hourLongWaits = fixture.Env{"RETRY_BACKOFF": "1h"}

// newRetryNowTest answers the first request for an ID as the ID's first word says, and later ones with 200.
func newRetryNowTest(t *testing.T) retryNowTest {
	firstAnswers := map[string]testkit.Action{
		"failed":    {Status: http.StatusInternalServerError},
		"scheduled": {Status: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"3600"}}},
		"unknown":   {Close: true},
	}

	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		if r.Number > 1 {
			return testkit.Action{}
		}
		kind, _, _ := strings.Cut(r.Key, "-")
		return firstAnswers[kind]
	})
	noBrake := d.WithoutBrake("every message fails before any succeeds, and must then wait in the same wait queue")
	d.Defaults = noBrake.With(fixture.Retry500)

	return retryNowTest{Deployment: d, waitQueue: d.Queue + ".wait.1h"}
}

// park publishes messages, and waits until the replica has moved each to the wait queue.
func (s retryNowTest) park(replica *fixture.Replica, ids ...string) {
	s.Helper()
	s.Publish(ids...)
	for _, id := range ids {
		replica.WaitLog("settled", "id", id, "fate", "parked")
	}
}

func (s retryNowTest) startCommand(settings ...fixture.Env) *testkit.Replica {
	s.Helper()
	return s.StartReplica(s.Binary, s.Settings(append(settings, hourLongWaits)...), "retry-now", s.Queue)
}

// output waits for a command, wants an exit code, and returns what it has printed.
func (s retryNowTest) output(command *testkit.Replica, wantCode int) string {
	s.Helper()
	code, err := command.Wait(s.Ctx)
	s.Must(err)
	must.Equal(s, "exit code after "+command.Logs.Text(), wantCode, code)
	return command.Logs.Text()
}

func (s retryNowTest) awaitReady(queue string, want int) {
	s.Helper()
	s.Until(fmt.Sprintf("%s has %d messages", queue, want), func() (bool, error) {
		ready, _, err := s.Client.Depth(queue)
		return err == nil && ready == want, fmt.Errorf("it has %d: %w", ready, err)
	})
}

// awaitParkedAgain waits until the messages that were not due are back in wait queues. A scheduled one has less than an
// hour left. One with an unknown outcome waits for its request's deadline and up to an hour more, so it can be in either.
func (s retryNowTest) awaitParkedAgain(scheduled, unknown int) {
	s.Helper()
	s.Until("the messages that were not due wait again", func() (bool, error) {
		short, _, err := s.Client.Depth(s.Queue + ".wait.30s")
		if err != nil {
			return false, err
		}

		long, _, err := s.Client.Depth(s.waitQueue)
		if err != nil {
			return false, err
		}

		areParked := short >= scheduled && short+long == scheduled+unknown
		return areParked, fmt.Errorf("%d wait for 30 s, and %d for an hour", short, long)
	})
}

func TestRetryNowBesideThePreviousRelease(t *testing.T) {
	t.Parallel()
	older := fixture.BuildCommit(t, testkit.ReleasedCommit)
	s := newRetryNowTest(t)
	s.Defaults = s.Defaults.With(fixture.RetryPolicy) // so that an unknown outcome waits too

	// Each version writes its own records and copies, and then both consume.
	var retries, keptWaiting []string
	for name, binary := range map[string]*testkit.Binary{"old": older, "new": s.Binary} {
		replica := s.Launch(binary, s.Settings(hourLongWaits, fixture.Env{"LOG_LEVEL": "debug"}))
		failed := fixture.IDs("failed-"+name, 20)
		kept := []string{"scheduled-" + name, "unknown-" + name}

		s.park(replica, slices.Concat(kept, failed)...)
		replica.Terminate()
		retries = append(retries, failed...)
		keptWaiting = append(keptWaiting, kept...)
	}
	s.Replicas = nil
	s.Launch(older, s.Settings(hourLongWaits)).WaitConsuming()
	s.Start(hourLongWaits).WaitConsuming()

	must.Contain(t, s.output(s.startCommand(), 0),
		"40 messages brought forward", "are ended in 2 replicas",
		"may have named the time: 2", "had an unknown outcome: 2")

	s.Answered(retries...)
	s.awaitParkedAgain(2, 2)
	for _, id := range retries {
		s.Posts(id, 2)
	}
	for _, id := range keptWaiting {
		s.Posts(id, 1)
	}
	s.NoDeadLetters()
}

// Each kill counts as a delivery of the message that the command holds, more often than the source queue would allow.
func TestRetryNowIsKilledAndThenRunTwiceAtOnce(t *testing.T) {
	t.Parallel()
	s := newRetryNowTest(t)
	s.Must(s.Client.Delete(s.Queue))
	s.Must(s.Client.DeclareQuorum(s.Queue, amqp.Table{"x-delivery-limit": 3}))

	ids := fixture.IDs("failed", 50)
	replica := s.Start(hourLongWaits)
	s.park(replica, ids...)
	replica.Terminate()

	for range 5 {
		proxies := s.NewProxies()
		beforeReject := proxies.AMQP.Barrier(testkit.ToServer, testkit.BasicNack())
		command := s.startCommand(proxies.Env)

		s.Must(beforeReject.Wait(s.Ctx))
		s.Must(command.Kill())
		beforeReject.Drop()
		s.awaitReady(s.waitQueue, len(ids))
	}

	for _, command := range []*testkit.Replica{s.startCommand(), s.startCommand()} {
		must.Contain(t, s.output(command, 0), "no replica consumes the queue")
	}
	s.awaitReady(s.Queue, len(ids))
	s.WantReady(s.waitQueue, 0)

	s.Replicas = nil
	s.Start(hourLongWaits)
	s.Answered(ids...)
	s.Settled()
	for _, id := range ids {
		s.Posts(id, 2)
	}
	s.NoDeadLetters()
}

func TestRetryNowNamesTheMissingPermission(t *testing.T) {
	t.Parallel()
	s := newRetryNowTest(t)
	s.park(s.Start(hourLongWaits), "failed-0")

	user := fmt.Sprint("retry-now-", time.Now().UnixNano())
	ctl := func(args ...string) {
		_, err := s.Broker.Ctl(s.Ctx, args...)
		s.Must(err)
	}
	ctl("add_user", user, "secret")
	ctl("set_permissions", user, "^$", "^$", `^`+s.Queue+`$`)
	asUser := fixture.Env{"RABBITMQ_URL": "amqp://" + user + ":secret@" + s.Broker.Addr + "/"}

	refusal := s.output(s.startCommand(asUser), 1)
	s.WantReady(s.waitQueue, 1)

	_, remedy, found := strings.Cut(refusal, "rabbitmqctl ")
	must.Equal(t, "a remedy in "+refusal, true, found)
	remedy, _, _ = strings.Cut(remedy, "\n")
	ctl(strings.Fields(strings.ReplaceAll(remedy, "'", ""))...)

	must.Contain(t, s.output(s.startCommand(asUser), 0), "1 message brought forward")
	s.Answered("failed-0")
}

// The steps are those of docs/3-run/operations.md#cancel-a-wrong-batch.
func TestCancellingAWrongBatch(t *testing.T) {
	t.Parallel()
	wrong := fixture.IDs("failed-wrong", 50)

	t.Run("by rejecting it", func(t *testing.T) {
		t.Parallel()
		s := newRetryNowTest(t)
		s.park(s.Start(hourLongWaits), append([]string{"failed-good"}, wrong...)...)

		s.Service.Behave(fixture.ForPrefix("failed-wrong", testkit.Action{Status: http.StatusUnprocessableEntity}))
		s.output(s.startCommand(), 0)
		s.Answered("failed-good")
		s.awaitReady(s.Dead, len(wrong))
		s.Settled()
	})

	t.Run("by purging", func(t *testing.T) {
		t.Parallel()
		s := newRetryNowTest(t)
		s.park(s.Start(hourLongWaits), wrong...)
		run := func(args ...string) { s.output(s.StartReplica(s.Binary, s.Settings(hourLongWaits), args...), 0) }

		run("pause", s.Queue, "--all-replicas", "--wait")
		s.Publish("untried")
		for _, queue := range []string{s.waitQueue, s.Queue} {
			_, err := s.Broker.Ctl(s.Ctx, "purge_queue", "-p", "/", queue)
			s.Must(err)
		}
		run("resume", s.Queue, "--all-replicas")
		must.Omit(t, s.output(s.startCommand(), 0), "brought forward")

		run("forget", s.Queue, wrong[0])
		for _, id := range wrong[:2] {
			corrected := fixture.Message(id)
			corrected.Body = []byte("{}")
			s.Must(s.Client.PublishTo(s.Ctx, s.Queue, corrected))
		}
		s.Answered(wrong[0])
		must.Equal(t, "reason", "conflict", s.DeadLetters(1)[0].Headers["x-rabbitonce-reason"])

		s.Settled()
		must.Equal(t, "requests", len(wrong)+1, len(s.Service.Journal.Entries()))
	})
}
