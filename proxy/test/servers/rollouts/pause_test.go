//go:build e2e

package rollouts

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// operate runs a command without a process beside it, and wants an exit code and these words.
func operate(d *fixture.Deployment, settings fixture.Env, line string, code int, words ...string) string {
	d.Helper()
	got := d.RunCommand(settings, strings.Fields(strings.ReplaceAll(line, "QUEUE", d.Queue))...)
	if got.Code != code {
		d.Fatalf("%s: exit code %d, want %d:\n%s%s", line, got.Code, code, got.Out, got.Notes)
	}
	must.Contain(d.T, got.Text(), words...)
	return got.Out
}

// awaitListed waits until `replicas` shows at least n replicas in a state.
func awaitListed(d *fixture.Deployment, settings fixture.Env, n int, state string) {
	d.Helper()
	d.UntilEvery(time.Second, fmt.Sprint(n, " replicas are ", state), func() (bool, error) {
		var list struct{ Queues []replicas.Report }
		d.Must(json.Unmarshal([]byte(operate(d, settings, "replicas --json", 0)), &list))

		found := 0
		for _, replica := range list.Queues[0].Replicas {
			if replica.State == state {
				found++
			}
		}
		return found >= n, fmt.Errorf("%+v", list)
	})
}

// openMemos opens the memos of the deployment's queue.
func openMemos(d *fixture.Deployment, settings fixture.Env) dedup.Memos {
	d.Helper()
	var environ []string
	for name, value := range d.Settings(settings) {
		environ = append(environ, name+"="+value)
	}
	cfg, err := config.Load(environ, "test")
	d.Must(err)

	store, err := config.OpenStore(cfg)
	d.Must(err)
	d.CloseAtEnd(store)
	return dedup.NewMemos(store, id.MemoBase(cfg.Queues[0].Dedup.Prefix, cfg.Queues[0].Dedup.Consumer))
}

// ageReplicaList makes the list look old, so that --wait relies on its rows and not on a fixed time.
func ageReplicaList(d *fixture.Deployment, settings fixture.Env) {
	const createdLongAgo = "1 0"
	d.Must(openMemos(d, settings).Put(d.Ctx, "members", createdLongAgo, time.Hour))
}

func awaitPaused(r *fixture.Replica) {
	r.WaitStatus("paused", func(s fixture.Status) bool { return s.State == "paused" })
}

// Both stores are used with the rights that the manual grants.
func TestAPauseOfAllOutlastsOutages(t *testing.T) {
	t.Parallel()
	broker := fixture.StartBroker(t, testkit.BrokerOptions{})
	busy := fixture.Always(testkit.Action{Delay: time.Second})

	t.Run("Redis", func(t *testing.T) {
		const user = "--user rabbitonce on >secret ~rabbitonce:* -@all +evalsha +eval +get +set +del +time +ping +info +wait"
		redis := fixture.New(t).StartRedis(testkit.RedisOptions{Args: strings.Fields(user)})
		settings := fixture.Env{"REDIS_USERNAME": "rabbitonce", "REDIS_PASSWORD": "secret", "DEDUP_PREFIX": "rabbitonce"}

		// The replicas die together with Redis, so what they had received is in doubt. Its only request may be flagged.
		d := fixture.NewDeploymentOn(t, broker, redis, busy)
		d.Defaults = fixture.RetryPolicy
		for _, id := range pauseThroughTroubles(d, settings, redis) {
			d.Posts(id, 1)
		}
	})

	t.Run("PostgreSQL", func(t *testing.T) {
		d := fixture.NewDeploymentOn(t, broker, fixture.Shared.Redis, busy)
		own := new(testkit.Databases)
		d.CloseAtEnd(own)
		claims, err := own.NewClaims(d.Ctx, testkit.PostgreSQL)
		d.Must(err)

		settings := fixture.Env{"DEDUP_STORE": "sql", "DEDUP_URL": claims.ReaderURL(claims.Addr), "REDIS_URL": ""}
		orders := pauseThroughTroubles(d, settings, own.Server(testkit.PostgreSQL))
		d.Once(orders...)
	})
}

// pauseThroughTroubles returns the orders, once all are answered.
func pauseThroughTroubles(d *fixture.Deployment, settings fixture.Env, store testkit.Restartable) []string {
	start := func() *fixture.Replica { return d.Launch(d.Binary, d.Settings(settings)) }
	d.Ctl("set_policy", "limit", "^"+d.Queue+"$", `{"delivery-limit": 5}`)
	ageReplicaList(d, settings)
	running := []*fixture.Replica{start(), start(), start()}
	awaitListed(d, settings, 3, "consuming")

	orders := fixture.IDs("order", 600)
	d.Publish(orders[:550]...)
	d.Answered(orders[0])
	running = append(running, start()) // races with the wait
	operate(d, settings, "pause QUEUE --all-replicas --wait --reason <b>migration", 0, "No request or job is in flight")

	atPause := d.Service.Journal.Entries()
	for _, entry := range atPause {
		if entry.Ended.IsZero() {
			d.Errorf("%s is still in flight", entry.Key)
		}
	}
	d.Publish(orders[550:]...)

	// The store loses the pause, and the replicas write it back.
	memos := openMemos(d, settings)
	awaitMemo := func(unwanted string) (text string) {
		d.Until("the memo is restored", func() (bool, error) {
			texts, err := memos.Read(d.Ctx, "pause")
			text = texts[0]
			return err == nil && text != unwanted, err
		})
		return text
	}
	awaitPaused(running[3])
	for _, name := range []string{"pause", "members", "member:1", "member:2", "member:3", "member:4"} {
		d.Must(memos.Put(d.Ctx, name, "", 0))
	}
	pauseText := awaitMemo("")

	// Only the store remembers the pause.
	for _, r := range running {
		r.MustKill()
	}
	d.Must(store.Stop(d.Ctx))
	running = []*fixture.Replica{start(), start(), start()}
	d.Must(d.Broker.Restart(d.Ctx))
	d.Must(store.Start(d.Ctx))
	d.Redial()
	for _, r := range running {
		awaitPaused(r)
	}

	running[0].WantCommand(settings, 1, "--all-replicas", "resume", d.Queue)
	operate(d, settings, "check --timeout 1m", 0, "all are paused since", "<b>migration")
	operate(d, settings, "inspect QUEUE "+orders[0], 0)
	operate(d, settings, "dead-letters QUEUE", 0)
	d.Until("the page shows the pause and the replicas", func() (bool, error) {
		_, page, err := running[0].Get(d.Ctx, "/")
		return strings.Contains(string(page), "&lt;b&gt;migration") && strings.Contains(string(page), "(this replica)"), err
	})
	must.Equal(d.T, "requests by the end of the pause", len(atPause), len(d.Service.Journal.Entries()))

	d.Service.Behave(fixture.Always(testkit.Action{}))
	operate(d, settings, "resume QUEUE --all-replicas", 0, "no pause")
	d.Answered(orders...)
	d.NoDeadLetters()

	// The store loses the resume, and the replicas write that back too.
	d.Eventually("the rollback", func() error { return memos.Put(d.Ctx, "pause", pauseText, time.Hour) })
	awaitMemo(pauseText)
	operate(d, settings, "replicas QUEUE", 0, "no pause")

	return orders
}

func TestAReplicaWithAnotherPrefixIsReported(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.Start().WaitConsuming()
	awaitListed(d, nil, 1, "consuming")
	must.Omit(t, operate(d, nil, "check --timeout 1m", 0, "1 registered in this store"), "other consumer(s)")

	d.Start(fixture.Env{"DEDUP_PREFIX": d.Queue + "-other"}).WaitConsuming()
	for _, command := range []string{"check --timeout 1m", "replicas"} {
		operate(d, nil, command, 0, "1 other consumer(s) are not registered in this store", "DEDUP_PREFIX")
	}
}

// pauseBesideRelease wants a replica of the previous release to be listed, and to obey a pause of all replicas.
func pauseBesideRelease(t *testing.T, released *testkit.Binary) {
	d := fixture.NewDeployment(t, nil)
	ageReplicaList(d, nil)
	old := d.StartBinary(released)
	current := d.Start()
	awaitListed(d, nil, 2, "consuming")

	operate(d, nil, "pause QUEUE --all-replicas --wait --json", 0, `"drained": true`)
	awaitPaused(old)
	awaitPaused(current)
	d.Publish("during")
	d.WantReady(d.Queue, 1)

	operate(d, nil, "resume QUEUE --all-replicas", 0)
	awaitListed(d, nil, 2, "consuming")
	d.Answered("during")
	d.Once("during")
	current.WantCommand(nil, 0, "note: paused in this replica only", "pause", d.Queue)
}
