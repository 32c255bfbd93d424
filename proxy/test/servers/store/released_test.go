//go:build e2e

package store

import (
	"net/http"
	"slices"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

func TestThePreviousReleaseSharesTheStore(t *testing.T) {
	t.Parallel()
	released := fixture.BuildCommit(t, testkit.ReleasedCommit)

	t.Run("records", func(t *testing.T) { openReleasedRecords(t, released) })
	t.Run("on every Redis", func(t *testing.T) {
		onEveryRedis(t, func(d *fixture.Deployment, settings fixture.Env) { shareRedis(d, settings, released) })
	})
}

func TestOldReleasesLeaveRecordsThatAreFound(t *testing.T) {
	t.Parallel()
	for _, commit := range fixture.OldReleases() {
		t.Run(commit[:7], func(t *testing.T) {
			t.Parallel()
			released := fixture.BuildCommit(t, commit)

			if hasSQLStore := commit[:7] == "da987b6" || commit[:7] == "151b484"; hasSQLStore {
				t.Run("records", func(t *testing.T) { openReleasedRecords(t, released) })
			}
			t.Run("on every Redis", func(t *testing.T) {
				onEveryRedis(t, func(d *fixture.Deployment, settings fixture.Env) { inheritRedis(d, settings, released) })
			})
		})
	}
}

func onEveryRedis(t *testing.T, test func(d *fixture.Deployment, settings fixture.Env)) {
	t.Parallel()
	for name, setUp := range redisSetups() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.NewDeployment(t, nil)
			test(d, setUp(d))
		})
	}
}

// shareRedis runs a released version, then both versions, and then this one, with the same settings.
func shareRedis(d *fixture.Deployment, settings fixture.Env, released *testkit.Binary) {
	all := slices.Concat(fixture.IDs("early", 5), fixture.IDs("late", 45))

	old := d.StartBinary(released, settings)
	publishAndSettle(d, all[:5])

	d.Start(settings).WaitConsuming()
	publishAndSettle(d, all[:10])

	old.Terminate()
	publishAndSettle(d, all)
	d.Once(all...)
}

// inheritRedis has a released version record successes, and this one find them with the same settings.
func inheritRedis(d *fixture.Deployment, settings fixture.Env, released *testkit.Binary) {
	all := slices.Concat(fixture.IDs("early", 5), fixture.IDs("late", 5))

	// Some old releases put concurrent operations into one call, which one shard refuses.
	old := d.StartBinary(released, settings, fixture.Env{"FORWARD_CONCURRENCY": "1", "PREFETCH": "1"})
	publishAndSettle(d, all[:5])
	old.Terminate()

	d.Start(settings).WaitConsuming()
	publishAndSettle(d, all)
	d.Once(all...)
}

// openReleasedRecords has a released version leave a record in each state in each store. This version continues them.
func openReleasedRecords(t *testing.T, released *testkit.Binary) {
	t.Parallel()
	actions := map[string]testkit.Action{
		"delayed":  {Status: http.StatusInternalServerError},
		"rejected": {Status: http.StatusBadRequest},
		"running":  {Hang: true},
	}
	behaviour := func(r testkit.Received) testkit.Action {
		if r.Key == "rejected" && r.Number == 1 { // without an unknown outcome, its dead record would last only a second
			return testkit.Action{Hang: true}
		}
		return actions[r.Key]
	}

	handOver := func(d *fixture.Deployment, store fixture.Env) {
		old := d.StartBinary(released, fixture.RollOutEnv, store)
		d.Publish("rejected")
		old.WaitLog("settled", "id", "rejected", "fate", "dead_letter")

		d.Publish("done", "delayed")
		for id, fate := range map[string]string{"done": "done", "delayed": "parked"} {
			old.WaitLog("settled", "id", id, "fate", fate)
		}
		d.Publish("running")
		d.Begun("running", 1)
		old.MustKill()

		d.Service.Behave(nil)
		d.Publish("done", "rejected")
		current := d.Start(fixture.RollOutEnv, store, fixture.Env{"FORWARD_TIMEOUT": "", "DEDUP_LEASE": ""})
		for id, earlierRequests := range map[string]int{"done": 1, "rejected": 2} {
			current.WaitLog("settled", "id", id)
			d.Posts(id, earlierRequests)
		}

		d.Answered("delayed", "running")
		posts := d.Service.Journal.Keys()
		must.Equal(d, "the attempt after the wait", "2", posts["delayed"][1].Header.Get("Delivery-Attempt"))
		must.Equal(d, "the flag after the takeover", "true", posts["running"][1].Header.Get("Delivery-Outcome-Unknown"))
	}

	t.Run("redis", func(t *testing.T) {
		t.Parallel()
		handOver(fixture.NewDeployment(t, behaviour), nil)
	})
	for _, dialect := range []testkit.Dialect{testkit.PostgreSQL, testkit.MariaDB} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			d := newSQLStoreDeployment(t, dialect, behaviour)
			code, err := d.StartReplica(released, d.Settings(d.settings), "create-store").Wait(d.Ctx)
			d.Must(err)
			must.Equal(t, "the exit code of create-store", 0, code)
			handOver(d.Deployment, d.settings)
		})
	}
}
