//go:build e2e

package rollouts

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// rollBackWithRefusedLetters has the older version publish a dead letter that waited in a wait queue, and the newer process its redrive.
func rollBackWithRefusedLetters(t *testing.T, released *testkit.Binary) {
	d := fixture.NewDeployment(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity, Body: []byte("no such customer")}))
	d.FillDeadLetterQueue()
	r := d.Start(fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s", "PREFETCH": "1", "FORWARD_CONCURRENCY": "1"})
	d.Publish("bad")
	r.WaitSettled("parked", 1)
	r.Terminate()
	d.MakeRoom()
	old := d.StartBinary(released)
	d.Until("the dead letter arrives", func() (bool, error) {
		n, _, err := d.Client.Depth(d.Dead)
		return n > 0, err
	})
	old.Terminate()
	d.Posts("bad", 1)
	d.Service.Behave(nil)
	redriveAs(d, released)
	d.Start()
	d.Answered("bad")
}

// Catches: a record, a delayed message or a dead letter that one version writes and the other misreads.
func TestRollOut(t *testing.T) {
	t.Parallel()
	released := fixture.BuildCommit(t, testkit.ReleasedCommit)
	for name, test := range map[string]func(*testing.T){
		"rollback":            func(t *testing.T) { handOverVersions(t, fixture.Shared.Binary, released) },
		"jobs side by side":   func(t *testing.T) { jobsBesideReleased(t, released) },
		"jobs at rollback":    func(t *testing.T) { rollBackWithJobs(t, released) },
		"refused letters":     func(t *testing.T) { rollBackWithRefusedLetters(t, released) },
		"from the old":        func(t *testing.T) { serveWhatAnotherVersionLeft(t, released, fixture.Shared.Binary) },
		"from the new":        func(t *testing.T) { serveWhatAnotherVersionLeft(t, fixture.Shared.Binary, released) },
		"all replicas paused": func(t *testing.T) { pauseBesideRelease(t, released) },
		"side by side":        func(t *testing.T) { killMixedVersions(t, released, fixture.Shared.Binary) },
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t) })
	}
}

// handOverVersions has one version leave a message in each state, and the other finish them.
func handOverVersions(t *testing.T, from, to *testkit.Binary) {
	actions := map[string]testkit.Action{
		"delayed": {Status: http.StatusNotFound}, "rejected": {Status: http.StatusBadRequest},
		"unknown": {Close: true}, "running": {Hang: true},
	}
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action { return actions[r.Key] })
	first := d.StartBinary(from, fixture.RollOutEnv, fixture.Env{"FORWARD_ON_UNKNOWN": "deadletter"})
	d.Publish("done", "delayed", "rejected", "unknown")
	for id, fate := range map[string]string{"done": "done", "delayed": "parked", "rejected": "dead_letter", "unknown": "dead_letter"} {
		first.WaitLog("settled", "id", id, "fate", fate)
	}
	d.Publish("running")
	d.Begun("running", 1)
	first.MustKill()

	d.Service.Behave(nil)
	d.Publish("done")
	d.StartBinary(to, fixture.RollOutEnv, fixture.Env{"FORWARD_TIMEOUT": "", "DEDUP_LEASE": ""}) // only the killed replica's claim has to expire
	redriveAs(d, to)
	d.Answered("delayed", "rejected", "unknown", "running")
	d.Settled()
	d.Posts("done", 1)
	running := d.Posts("running", 2)
	d.Repeated(running[0], running[1])
	if d.Posts("rejected", 2)[1].Unknown || !d.Posts("unknown", 2)[1].Unknown {
		t.Error("of the dead letters, exactly the one with an unknown outcome must be flagged")
	}
	delayed := d.Service.Journal.ByKey("delayed")
	if last := delayed[len(delayed)-1]; last.Attempt == "1" || last.BodySHA256 != delayed[0].BodySHA256 {
		t.Errorf("the delayed message lost its attempts or its body: %+v", last)
	}
}

// serveWhatAnotherVersionLeft has one version declare and fill a wait queue and the dead-letter queue. While it is paused, the other
// takes these messages and puts them into the same queues. Then both consume.
func serveWhatAnotherVersionLeft(t *testing.T, first, second *testkit.Binary) {
	statuses := map[string]int{"delayed": http.StatusInternalServerError, "rejected": http.StatusUnprocessableEntity}
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action { return testkit.Action{Status: statuses[r.Key]} })
	d.Defaults = fixture.Retry500
	topology := d.DeclareShopTopology()
	settings := fixture.Env{"RETRY_HOLD": "1s", "RETRY_BACKOFF": "5s", "RETRY_MAX_ATTEMPTS": "100"}
	publish := func() {
		for id := range statuses {
			d.Must(d.Client.Publish(d.Ctx, topology.Event(fixture.Message(id))))
		}
	}
	awaitFailures := func(r *fixture.Replica) {
		r.WaitLog("settled", "id", "delayed", "fate", "parked")
		r.WaitLog("settled", "id", "rejected", "fate", "dead_letter")
	}

	writer := d.StartBinary(first, settings)
	publish()
	awaitFailures(writer)
	writer.WantCommand(nil, 0, "", "pause", d.Queue, "--wait")

	reader := d.StartBinary(second, settings)
	redriveAs(d, second)
	awaitFailures(reader)

	d.Service.Behave(nil)
	writer.WantCommand(nil, 0, "", "resume", d.Queue)
	redriveAs(d, first)
	d.Answered("delayed", "rejected")
	publish() // duplicates
	d.Settled()

	d.NoDeadLetters()
	d.WantReady(topology.Failed, 0)
	for id, posts := range d.Service.Journal.Keys() {
		for i, post := range posts {
			must.Equal(t, "only the last request succeeds for "+id, i == len(posts)-1, post.Status == http.StatusOK)
			must.Equal(t, "the body of "+id, posts[0].BodySHA256, post.BodySHA256)
			must.Equal(t, "the exchange of "+id, topology.Exchange, post.Header.Get("RabbitMQ-Exchange"))
			must.Equal(t, "the routing key of "+id, fixture.OrderCreated, post.Header.Get("RabbitMQ-Routing-Key"))
		}
	}
}

// killMixedVersions kills busy replicas and restarts them as either version. Some messages are published twice.
func killMixedVersions(t *testing.T, versions ...*testkit.Binary) {
	var repaired atomic.Bool
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		switch {
		case strings.HasSuffix(r.Key, "3") && r.Number == 1:
			return testkit.Action{Status: http.StatusInternalServerError}
		case strings.HasSuffix(r.Key, "7") && !repaired.Load():
			return testkit.Action{Status: http.StatusBadRequest}
		}
		return testkit.Action{Delay: 50 * time.Millisecond, Works: true}
	})
	replicas := []*fixture.Replica{d.StartBinary(versions[0], fixture.RollOutEnv), d.StartBinary(versions[1], fixture.RollOutEnv)}
	var all []string
	for round, version := range []int{1, 0, 0, 1, 0, 1} {
		replicas[0].WaitConsuming()
		replicas[1].WaitConsuming()
		batch := fixture.IDs(fmt.Sprint("round", round), 30)
		all = append(all, batch...)
		d.Publish(slices.Concat(batch[:10], batch)...)
		d.Begun(batch[15], 1)
		replicas[round%2].MustKill()
		replicas[round%2] = d.StartBinary(versions[version], fixture.RollOutEnv)
	}
	repaired.Store(true)
	worked := func(e testkit.Entry) bool { return !e.Worked.IsZero() }
	d.UntilEvery(fixture.SlowPoll, "all work is done", func() (bool, error) {
		slices.Reverse(versions)
		redriveAs(d, versions[0], "--limit", "10")
		posts := d.Service.Journal.Keys()
		left := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return slices.ContainsFunc(posts[id], worked) })
		return len(left) == 0, fmt.Errorf("not done: %v", left)
	})
	d.Emptied()
	for id, posts := range d.Service.Journal.Keys() {
		for _, repeat := range posts[slices.IndexFunc(posts, worked)+1:] {
			if !repeat.Unknown {
				t.Errorf("POST %d of %s repeats work without the flag", repeat.Number, id)
			}
		}
		if len(d.Service.Journal.Overlaps(id)) > 0 {
			t.Errorf("%s was worked on twice at once", id)
		}
	}
}

// redriveAs names the policy under which a redrive leaves no unknown outcome out.
func redriveAs(d *fixture.Deployment, binary *testkit.Binary, flags ...string) {
	d.Helper()
	d.Launch(binary, d.Settings(fixture.RetryPolicy), append([]string{"redrive", d.Queue}, flags...)...).Exits(0)
}
