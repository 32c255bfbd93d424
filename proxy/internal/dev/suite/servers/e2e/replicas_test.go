//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
	"rabbitonce/proxy/internal/replicas"
)

// operate runs a command without a process beside it, and wants an exit code and these words.
func (s *stand) operate(settings env, line string, code int, words ...string) string {
	s.Helper()
	got := s.run(settings, strings.Fields(strings.ReplaceAll(line, "QUEUE", s.Queue))...)
	if got.code != code {
		s.Fatalf("%s: exit code %d, want %d:\n%s%s", line, got.code, code, got.out, got.notes)
	}
	must.Contain(s.T, got.out+got.notes, words...)
	return got.out
}

// awaitListed waits until `replicas` shows at least n replicas in a state.
func (s *stand) awaitListed(settings env, n int, state string) {
	s.Helper()
	s.UntilEvery(time.Second, fmt.Sprint(n, " replicas are ", state), func() (bool, error) {
		var list struct{ Queues []replicas.Report }
		s.Must(json.Unmarshal([]byte(s.operate(settings, "replicas --json", 0)), &list))

		found := 0
		for _, replica := range list.Queues[0].Replicas {
			if replica.State == state {
				found++
			}
		}
		return found >= n, fmt.Errorf("%+v", list)
	})
}

// memos opens the memos of the stand's queue.
func (s *stand) memos(settings env) dedup.Memos {
	s.Helper()
	var environ []string
	for name, value := range s.Settings(settings) {
		environ = append(environ, name+"="+value)
	}
	cfg, err := config.Load(environ, "test")
	s.Must(err)

	store, err := config.OpenStore(cfg)
	s.Must(err)
	s.CloseAtEnd(store)
	return dedup.NewMemos(store, id.MemoBase(cfg.Queues[0].Dedup.Prefix, cfg.Queues[0].Dedup.Consumer))
}

// ageReplicaList makes the list look old, so that --wait relies on its rows and not on a fixed time.
func (s *stand) ageReplicaList(settings env) {
	const createdLongAgo = "1 0"
	s.Must(s.memos(settings).Put(s.Ctx, "members", createdLongAgo, time.Hour))
}

func (r *replica) awaitPaused() {
	r.WaitStatus("paused", func(s fixture.Status) bool { return s.State == "paused" })
}

// Both stores are used with the rights that the manual grants.
func TestNoLossWhileAllReplicasArePaused(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{})
	busy := fixture.Always(testkit.Action{Delay: time.Second})

	t.Run("Redis", func(t *testing.T) {
		const user = "--user rabbitonce on >secret ~rabbitonce:* -@all +evalsha +eval +get +set +del +time +ping +wait"
		redis := fixture.New(t).StartRedis(testkit.RedisOptions{Args: strings.Fields(user)})
		settings := env{"REDIS_USERNAME": "rabbitonce", "REDIS_PASSWORD": "secret", "DEDUP_PREFIX": "rabbitonce"}
		pauseThroughTroubles(newStandOn(t, broker, redis, busy), settings, redis)
	})

	t.Run("PostgreSQL", func(t *testing.T) {
		s := newStandOn(t, broker, shared.Redis, busy)
		own := new(testkit.Databases)
		s.CloseAtEnd(own)
		claims, err := own.NewClaims(s.Ctx, testkit.PostgreSQL)
		s.Must(err)

		settings := env{"DEDUP_STORE": "sql", "DEDUP_URL": claims.ReaderURL(claims.Addr), "REDIS_URL": ""}
		pauseThroughTroubles(s, settings, own.Server(testkit.PostgreSQL))
	})
}

func pauseThroughTroubles(s *stand, settings env, store testkit.Restartable) {
	start := func() *replica { return &replica{s.Launch(s.Binary, s.Settings(settings)), s} }
	s.ctl("set_policy", "limit", "^"+s.Queue+"$", `{"delivery-limit": 5}`)
	s.ageReplicaList(settings)
	running := []*replica{start(), start(), start()}
	s.awaitListed(settings, 3, "consuming")

	orders := fixture.IDs("order", 600)
	s.Publish(orders[:550]...)
	s.Answered(orders[0])
	running = append(running, start()) // races with the wait
	s.operate(settings, "pause QUEUE --all-replicas --wait --reason <b>migration", 0, "No request or job is in flight")

	atPause := s.Service.Journal.Entries()
	for _, entry := range atPause {
		if entry.Ended.IsZero() {
			s.Errorf("%s is still in flight", entry.Key)
		}
	}
	s.Publish(orders[550:]...)

	// The store loses the pause, and the replicas write it back.
	memos := s.memos(settings)
	awaitMemo := func(unwanted string) (text string) {
		s.Until("the memo is restored", func() (bool, error) {
			texts, err := memos.Read(s.Ctx, "pause")
			text = texts[0]
			return err == nil && text != unwanted, err
		})
		return text
	}
	running[3].awaitPaused()
	for _, name := range []string{"pause", "members", "member:1", "member:2", "member:3", "member:4"} {
		s.Must(memos.Put(s.Ctx, name, "", 0))
	}
	pauseText := awaitMemo("")

	// Only the store remembers the pause.
	for _, r := range running {
		r.MustKill()
	}
	s.Must(store.Stop(s.Ctx))
	running = []*replica{start(), start(), start()}
	s.Must(s.Broker.Restart(s.Ctx))
	s.Must(store.Start(s.Ctx))
	s.Redial()
	for _, r := range running {
		r.awaitPaused()
	}

	running[0].wants(settings, 1, "--all-replicas", "resume", s.Queue)
	s.operate(settings, "check --timeout 1m", 0, "all are paused since", "<b>migration")
	s.operate(settings, "inspect QUEUE "+orders[0], 0)
	s.operate(settings, "dead-letters QUEUE", 0)
	s.Until("the page shows the pause and the replicas", func() (bool, error) {
		_, page, err := running[0].Get(s.Ctx, "/")
		return strings.Contains(string(page), "&lt;b&gt;migration") && strings.Contains(string(page), "(this replica)"), err
	})
	must.Equal(s.T, "requests by the end of the pause", len(atPause), len(s.Service.Journal.Entries()))

	s.Service.Behave(fixture.Always(testkit.Action{}))
	s.operate(settings, "resume QUEUE --all-replicas", 0, "no pause")
	s.Answered(orders...)
	s.Once(orders...)
	s.NoDeadLetters()

	// The store loses the resume, and the replicas write that back too.
	s.Eventually("the rollback", func() error { return memos.Put(s.Ctx, "pause", pauseText, time.Hour) })
	awaitMemo(pauseText)
	s.operate(settings, "replicas QUEUE", 0, "no pause")
}

func TestAReplicaWithAnotherPrefixIsReported(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.start().WaitConsuming()
	s.awaitListed(nil, 1, "consuming")
	must.Omit(t, s.operate(nil, "check --timeout 1m", 0, "1 registered in this store"), "other consumer(s)")

	s.start(env{"DEDUP_PREFIX": s.Queue + "-other"}).WaitConsuming()
	for _, command := range []string{"check --timeout 1m", "replicas"} {
		s.operate(nil, command, 0, "1 other consumer(s) are not registered in this store", "DEDUP_PREFIX")
	}
}

// pauseBesideRelease wants a replica that knows no pause of all replicas to keep working, and to be reported.
func pauseBesideRelease(t *testing.T, released *testkit.Binary) {
	s := newStand(t, nil)
	s.ageReplicaList(nil)
	old := s.startBinary(released)
	current := s.start()
	old.WaitConsuming()
	current.WaitConsuming()

	s.operate(nil, "pause QUEUE --all-replicas --wait", 1, "the pause is stored", "1 other consumer(s) do not obey")
	s.Publish("during")
	s.Answered("during")

	old.wants(nil, 0, "paused", "pause", s.Queue, "--wait")
	s.operate(nil, "pause QUEUE --all-replicas --wait --json", 0, `"drained": true`)

	s.operate(nil, "resume QUEUE --all-replicas", 0)
	s.Publish("during", "after")
	current.waitSettled("duplicate", 1)
	s.Answered("after")
	s.Once("during", "after")
	current.wants(nil, 0, "note: paused in this replica only", "pause", s.Queue)
}
