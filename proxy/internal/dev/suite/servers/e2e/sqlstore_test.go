//go:build e2e

package e2e

import (
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// newSQLStoreStand has settings for DEDUP_STORE=sql, and a user who may create its table.
func newSQLStoreStand(t *testing.T, dialect testkit.Dialect, behaviour testkit.Behaviour) *tableStand {
	t.Helper()
	s := newTableStand(t, dialect, behaviour)
	s.env = env{"DEDUP_STORE": "sql", "DEDUP_URL": s.inbox.ReaderURL(s.inbox.Addr), "REDIS_URL": ""}
	s.sql(map[testkit.Dialect]string{testkit.PostgreSQL: "GRANT CREATE ON SCHEMA public", testkit.MariaDB: "GRANT ALL ON " + s.inbox.Name + ".*"}[dialect] +
		" TO rabbitonce")
	return s
}

// commandSays runs a command, and wants an exit code and these words.
func (s *tableStand) commandSays(settings env, code int, words string, args ...string) string {
	s.Helper()
	got := s.run(settings, args...)
	if got.code != code || !strings.Contains(got.out+got.notes, words) {
		s.Fatalf("%v: exit code %d, want %d and %q", args, got.code, code, words)
	}
	return got.out
}

// searchInConsole returns the page that the console shows for a text.
func (s *tableStand) searchInConsole(text string) (page string) {
	s.Helper()
	console := s.StartReplica(shared.Binary, s.Settings(s.env, env{"ADMIN_ADDR": "none"}), "console", "--port", "0")
	var printed []string
	s.Until("the console prints its URL", func() (bool, error) {
		printed = regexp.MustCompile(`(http://127\.0\.0\.1:\d+)/\?token=\w+`).FindStringSubmatch(console.Logs.Text())
		return printed != nil, nil
	})
	jar, err := cookiejar.New(nil)
	s.Must(err)
	browser := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	get := func(url string) string {
		response, err := browser.Get(url)
		s.Must(err)
		body, err := io.ReadAll(response.Body)
		s.Must(errors.Join(err, response.Body.Close()))
		return string(body)
	}
	get(printed[0])
	s.Until("the search has ended", func() (bool, error) {
		page = get(printed[1] + "/search?text=" + text)
		return !strings.Contains(page, "Searching all queues"), nil
	})
	s.Must(console.Kill())
	return page
}

// Catches: a command or a text that takes the store for Redis, and a job that is lost with its replica.
func TestSQLStoreServesJobsAndOperators(t *testing.T) {
	t.Parallel()
	for _, dialect := range []testkit.Dialect{testkit.PostgreSQL, testkit.MariaDB} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			s := newSQLStoreStand(t, dialect, acceptFirst)
			jobs := env{"FORWARD_SILENCE": "5m"}
			r := s.start(longWork, jobs, s.env)
			s.Publish(reportWords...)
			r.WaitMissing("run rabbitonce create-store")
			_, page, err := r.Get(s.Ctx, "/")
			s.Must(err)
			must.Contain(t, string(page), "Store (database)", "DEDUP_URL")
			must.Omit(t, string(page), "Redis", "REDIS", "hunter")
			s.Posts("done", 0)
			s.commandSays(s.env, 0, "created", "create-store")

			r.waitSettled("parked", 5)
			s.commandSays(s.env, 1, "--force", "forget", s.Queue, "working")
			r.MustKill()
			r = s.start(longWork, jobs, s.env)
			for _, word := range reportWords {
				s.report(r.via(s.job(word, 1)), word, 204)
			}
			s.report(r.via(s.job("working", 1)), "done", 204)
			r.waitSettled("done", 4)
			r.waitSettled("dead_letter", 1)
			s.WantReady(s.Dead, 1)
			for id, n := range map[string]int{"working": 1, "done": 1, "reject": 1, "fail": 2, "defer": 2} {
				s.unflagged(id, n)
			}

			must.Omit(t, s.commandSays(s.env, 0, "each change resets it", "inspect", s.Queue, "done"), "Redis", "pttl")
			must.Contain(t, s.searchInConsole("done"), "Record of", "Done at")
			s.commandSays(s.env, 0, "", "forget", s.Queue, "done", "--done")
			s.commandSays(s.env, 1, "nothing is recorded", "inspect", s.Queue, "done")
			s.Publish("done", "working")
			r.waitSettled("duplicate", 1)
			s.Begun("done", 2)

			s.commandSays(s.env, 0, "rejected", "dead-letters", "show", s.Queue, "--id", "reject")
			s.commandSays(s.env, 0, "", "dead-letters", "retry", s.Queue, "--id", "reject")
			s.Answered("reject")
			s.Must(s.Client.PublishTo(s.Ctx, s.Dead, deadLetter(s.Queue, "unsure", map[string]any{"x-rabbitonce-reason": "unknown-outcome"})))
			s.commandSays(s.env, 0, "", "dead-letters", "done", s.Queue, "--id", "unsure", "--yes")
			s.Publish("unsure")
			r.waitSettled("duplicate", 2)
			r.waitSettled("done", 6)
			s.Posts("unsure", 0)

			s.sql("UPDATE rabbitonce_claims SET record = 'garbage'")
			s.sql(regexp.MustCompile(`DELETE FROM .*;`).FindString(s.commandSays(s.env, 0, "foreign", "inspect", s.Queue, "fail")))
			s.commandSays(s.env, 1, "nothing is recorded", "inspect", s.Queue, "fail")
			s.commandSays(s.env, 0, "foreign", "inspect", s.Queue, "defer")
			s.sql("TRUNCATE rabbitonce_claims")
			r.WaitLog("the store lost records: finished messages that arrive again are processed again", "cause", "emptied")
		})
	}
}

// Catches: work that is done again after the move of docs/sql-store.md, also by a replica that restarts with the old settings.
func TestMovingFromRedisRepeatsNothing(t *testing.T) {
	t.Parallel()
	s := newSQLStoreStand(t, testkit.PostgreSQL, nil)
	redis := s.StartRedis(testkit.RedisOptions{})
	acl := func(rules string) {
		answer, err := redis.Ask("ACL SETUSER rabbitonce " + rules)
		s.Must(err)
		must.Contain(t, answer, "OK")
	}
	acl("on >secret ~* -@all +evalsha +eval +get +set +del +time +ping")
	old := env{"REDIS_URL": redis.URL, "REDIS_USERNAME": "rabbitonce", "REDIS_PASSWORD": "secret"}
	both := env{"REDIS_URL": redis.URL, "DEDUP_STORE": "sql", "DEDUP_URL": s.env["DEDUP_URL"]}
	replicas := []*replica{s.start(old), s.start(old)}
	early, late := fixture.IDs("early", 200), fixture.IDs("late", 100)

	s.commandSays(both, 1, "run rabbitonce create-store", "copy-records")
	s.commandSays(both, 0, "created", "create-store")
	release := make(chan struct{})
	s.Service.Behave(fixture.ForPrefix("slow", testkit.Action{Wait: release}))
	s.Publish("slow")
	s.Begun("slow", 1)
	s.commandSays(both, 1, "may still be in flight", "copy-records") // too early
	close(release)

	s.Publish(early...)
	s.Answered(early[:50]...)
	for _, r := range replicas {
		r.wants(nil, 0, "", "drain")
	}
	acl("off")
	_, err := redis.Ask("CLIENT KILL USER rabbitonce")
	s.Must(err)
	all := slices.Concat(early, late, []string{"slow"})
	s.Publish(all...)
	s.commandSays(both, 0, "copied", "copy-records")
	replicas[0].Terminate()
	restarted := s.start(old)
	restarted.WaitMissing("WRONGPASS")

	for _, r := range []*replica{restarted, replicas[1]} {
		s.start(s.env).WaitConsuming()
		r.Terminate()
	}
	s.Answered(all...)
	s.Emptied()
	s.Once(all...)
}
