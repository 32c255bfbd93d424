//go:build e2e

package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// waitStatusText waits until /status has the words, or no longer has them.
func (s *tableStand) waitStatusText(r *replica, words string, present bool) {
	s.Helper()
	s.Must(r.WaitFor(s.Ctx, "/status", func(_ int, body []byte) bool { return strings.Contains(string(body), words) == present }))
}

func TestAnIdleReplicaReportsWhatIsWrongWithItsDatabase(t *testing.T) {
	t.Parallel()
	s := newSQLStoreStand(t, testkit.PostgreSQL, nil)
	s.Must(s.inbox.CreateClaims(s.Ctx))
	s.sql("REVOKE DELETE ON rabbitonce_claims FROM rabbitonce")
	setReadOnly := func(value string) {
		s.sql("ALTER ROLE rabbitonce IN DATABASE " + s.inbox.Name + " SET default_transaction_read_only = " + value)
		s.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND usename = 'rabbitonce'")
	}

	r := s.start(s.env)
	r.WaitConsuming()
	s.waitStatusText(r, "may not delete expired records", true)
	r.WaitMetric("rabbitonce_store_cleaning_failures", 1)

	setReadOnly("on")
	r.WaitMissing("read-only")

	s.sql("GRANT DELETE ON rabbitonce_claims TO rabbitonce; ALTER TABLE rabbitonce_claims SET UNLOGGED")
	setReadOnly("off")
	s.waitStatusText(r, "the table is unlogged", true)
	s.waitStatusText(r, "may not delete expired records", false)
}

func TestAStartOnANewOrRestoredTableIsLogged(t *testing.T) {
	t.Parallel()
	s := newSQLStoreStand(t, testkit.PostgreSQL, nil)
	s.Must(s.inbox.CreateClaims(s.Ctx))
	withRedis := env{"REDIS_URL": s.StartRedis(testkit.RedisOptions{}).URL}

	first := s.start(s.env, withRedis)
	s.Until("the marker is written", func() (bool, error) {
		n, err := s.inbox.Count(s.Ctx, "rabbitonce_claims WHERE record LIKE '% none'")
		return n > 0, err
	})
	s.waitStatusText(first, "run rabbitonce copy-records", true)
	first.Terminate()
	must.Contain(t, first.Logs.Text(), "run rabbitonce copy-records")
	must.Omit(t, first.Logs.Text(), "has been unused")

	s.sql("UPDATE rabbitonce_claims SET expires = expires - 3600000") // as in a dump that is an hour old
	second := s.start(s.env, withRedis)
	second.WaitLog("the store's table has been unused: if a replica ran since then, its records are missing")
	must.Omit(t, second.Logs.Text(), "copy-records")
}

func TestCopyingRecordsFailsBesideAConsumingReplica(t *testing.T) {
	t.Parallel()
	s := newSQLStoreStand(t, testkit.PostgreSQL, nil)
	s.Must(s.inbox.CreateClaims(s.Ctx))
	old := env{"REDIS_URL": s.StartRedis(testkit.RedisOptions{}).URL}
	both := env{"REDIS_URL": old["REDIS_URL"], "DEDUP_STORE": "sql", "DEDUP_URL": s.env["DEDUP_URL"]}

	r := s.start(old)
	s.Publish("early")
	r.waitSettled("done", 1)
	s.commandSays(both, 1, "stop every replica, then copy again", "copy-records")
	must.Contain(t, s.run(both, "check").out, "copy-records")

	r.wants(nil, 0, "", "drain")
	s.commandSays(both, 0, "warning: a replica still uses Redis", "copy-records")
	must.Omit(t, s.run(both, "check").out, "copy-records")
}

func TestCopyingRecordsWorksWithTheAdvisedPermissions(t *testing.T) {
	t.Parallel()
	s := newSQLStoreStand(t, testkit.PostgreSQL, nil)
	s.Must(s.inbox.CreateClaims(s.Ctx))
	redis := s.StartRedis(testkit.RedisOptions{})
	ask := func(command string) {
		answer, err := redis.Ask(command)
		s.Must(err)
		must.Omit(t, answer, "ERR")
	}
	ask("SET rabbitonce:orders%memo:name text EX 3600")
	ask("MOVE rabbitonce:orders%memo:name 1")
	copier := env{"REDIS_URL": "redis://copier:secret@" + redis.Addr + "/1", "DEDUP_PREFIX": "rabbitonce", "DEDUP_URL": s.env["DEDUP_URL"]}

	for _, tooFew := range []string{"~* +scan +get +pttl +time", "+select +scan +get +pttl +time"} {
		ask("ACL SETUSER copier reset on >secret " + tooFew)
		refusal := s.run(copier, "copy-records").notes
		must.Omit(t, refusal, "+eval")
		rules := regexp.MustCompile(`the user's name and (.*)\)`).FindStringSubmatch(refusal)
		if rules == nil {
			t.Fatal(refusal)
		}
		ask("ACL SETUSER copier resetkeys " + rules[1])
		s.commandSays(copier, 0, "copied", "copy-records")
	}

	ask("ACL DELUSER copier")
	manual := doctest.Section(t, "docs/sql-store.md", "## Moving from Redis")
	ask(regexp.MustCompile("ACL SETUSER copier [^`]+").FindString(manual))
	s.commandSays(copier, 0, "copied", "copy-records")
}

func TestDrainNamesTheURLOfAnSQLStoreThatIsDown(t *testing.T) {
	t.Parallel()
	s := newSQLStoreStand(t, testkit.PostgreSQL, nil)
	r := s.start(longWork, s.env)
	r.WaitMissing("create-store")
	r.wants(nil, 1, "DEDUP_URL, and drain again", "drain")
}

// openReleasedRecords has a released version leave a record in each state in each store. This version continues them.
func openReleasedRecords(t *testing.T, released *testkit.Binary) {
	t.Parallel()
	actions := map[string]testkit.Action{
		"delayed":  {Status: http.StatusInternalServerError},
		"rejected": {Status: http.StatusBadRequest},
		"running":  {Hang: true},
	}
	behaviour := func(r testkit.Received) testkit.Action { return actions[r.Key] }

	handOver := func(s *stand, store env) {
		old := s.startBinary(released, rollOutEnv, store)
		s.Publish("done", "delayed", "rejected")
		for id, fate := range map[string]string{"done": "done", "delayed": "parked", "rejected": "dead_letter"} {
			old.WaitLog("settled", "id", id, "fate", fate)
		}
		s.Publish("running")
		s.Begun("running", 1)
		old.MustKill()

		s.Service.Behave(nil)
		s.Publish("done", "rejected")
		current := s.start(rollOutEnv, store, env{"FORWARD_TIMEOUT": "", "DEDUP_LEASE": ""})
		for _, id := range []string{"done", "rejected"} {
			current.WaitLog("settled", "id", id)
			s.Posts(id, 1)
		}

		s.Answered("delayed", "running")
		posts := s.Service.Journal.Keys()
		must.Equal(s, "the attempt after the wait", "2", posts["delayed"][1].Header.Get("Delivery-Attempt"))
		must.Equal(s, "the flag after the takeover", "true", posts["running"][1].Header.Get("Delivery-Outcome-Unknown"))
	}

	t.Run("redis", func(t *testing.T) {
		t.Parallel()
		handOver(newStand(t, behaviour), nil)
	})
	for _, dialect := range []testkit.Dialect{testkit.PostgreSQL, testkit.MariaDB} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			s := newSQLStoreStand(t, dialect, behaviour)
			code, err := s.StartReplica(released, s.Settings(s.env), "create-store").Wait(s.Ctx)
			s.Must(err)
			must.Equal(t, "the exit code of create-store", 0, code)
			handOver(s.stand, s.env)
		})
	}
}
