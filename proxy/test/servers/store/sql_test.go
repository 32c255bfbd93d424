//go:build e2e

package store

import (
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"slices"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// newSQLStoreDeployment has settings for DEDUP_STORE=sql, and a user who may create its table.
func newSQLStoreDeployment(t *testing.T, dialect testkit.Dialect, behaviour testkit.Behaviour) *tableDeployment {
	t.Helper()
	d := newTableDeployment(t, dialect, behaviour)
	d.settings = fixture.Env{"DEDUP_STORE": "sql", "DEDUP_URL": d.inbox.ReaderURL(d.inbox.Addr), "REDIS_URL": ""}
	d.sql(map[testkit.Dialect]string{testkit.PostgreSQL: "GRANT CREATE ON SCHEMA public", testkit.MariaDB: "GRANT ALL ON " + d.inbox.Name + ".*"}[dialect] +
		" TO rabbitonce")
	return d
}

// searchInConsole returns the page that the console shows for a text.
func (d *tableDeployment) searchInConsole(text string) (page string) {
	d.Helper()
	console := d.StartReplica(fixture.Shared.Binary, d.Settings(d.settings, fixture.Env{"ADMIN_ADDR": "none"}), "console", "--port", "0")
	var printed []string
	d.Until("the console prints its URL", func() (bool, error) {
		printed = regexp.MustCompile(`(http://127\.0\.0\.1:\d+/\w+)/\?token=\w+`).FindStringSubmatch(console.Logs.Text())
		return printed != nil, nil
	})
	jar, err := cookiejar.New(nil)
	d.Must(err)
	browser := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	get := func(url string) string {
		response, err := browser.Get(url)
		d.Must(err)
		body, err := io.ReadAll(response.Body)
		d.Must(errors.Join(err, response.Body.Close()))
		return string(body)
	}
	get(printed[0])
	path := "/search?text=" + text
	d.Until("the search has ended", func() (bool, error) {
		page = get(printed[1] + path)
		progress := regexp.MustCompile(`data-task="(\w+)"`).FindStringSubmatch(page)
		if progress != nil {
			path = "/search?text=" + text + "&task=" + progress[1]
		}
		return progress == nil, nil
	})
	d.Must(console.Kill())
	return page
}

// Catches: a command or a text that takes the store for Redis, and a job that is lost with its replica.
func TestSQLStoreServesJobsAndOperators(t *testing.T) {
	t.Parallel()
	for _, dialect := range []testkit.Dialect{testkit.PostgreSQL, testkit.MariaDB} {
		t.Run(string(dialect), func(t *testing.T) {
			t.Parallel()
			d := newSQLStoreDeployment(t, dialect, fixture.AcceptFirstJob)
			jobs := fixture.Env{"FORWARD_SILENCE": "5m"}
			r := d.Start(fixture.LongWork, jobs, d.settings)
			d.Publish(fixture.ReportWords...)
			r.WaitMissing("run rabbitonce create-store")
			_, page, err := r.Get(d.Ctx, "/")
			d.Must(err)
			must.Contain(t, string(page), "Store (database)", "DEDUP_URL")
			must.Omit(t, string(page), "Redis", "REDIS", "hunter")
			d.Posts("done", 0)
			d.WantCommand(d.settings, 0, "created", "create-store")

			r.WaitSettled("parked", 5)
			d.WantCommand(d.settings, 1, "--force", "forget", d.Queue, "working")
			r.MustKill()
			r = d.Start(fixture.LongWork, jobs, d.settings)
			for _, word := range fixture.ReportWords {
				d.Report(r.SidecarURL(d.Job(word, 1)), word, 204)
			}
			d.Report(r.SidecarURL(d.Job("working", 1)), "done", 204)
			r.WaitSettled("done", 4)
			r.WaitSettled("dead_letter", 1)
			d.WantReady(d.Dead, 1)
			for id, n := range map[string]int{"working": 1, "done": 1, "reject": 1, "fail": 2, "defer": 2} {
				d.Unflagged(id, n)
			}

			must.Omit(t, d.WantCommand(d.settings, 0, "a record lives for", "inspect", d.Queue, "done"), "Redis", "pttl")
			must.Contain(t, d.searchInConsole("done"), "Record of", "Done at")
			d.WantCommand(d.settings, 0, "", "forget", d.Queue, "done", "--done")
			d.WantCommand(d.settings, 1, "nothing is recorded", "inspect", d.Queue, "done")
			d.Publish("done", "working")
			r.WaitSettled("duplicate", 1)
			d.Begun("done", 2)

			d.WantCommand(d.settings, 0, "rejected", "dead-letters", "show", d.Queue, "--id", "reject")
			d.WantCommand(d.settings, 0, "", "dead-letters", "retry", d.Queue, "--id", "reject")
			d.Answered("reject")
			recordHasExpired := map[string]any{"x-rabbitonce-reason": "unknown-outcome", "x-rabbitonce-dead-at": "2026-01-02T03:04:05Z"}
			d.Must(d.Client.PublishTo(d.Ctx, d.Dead, fixture.NewDeadLetter(d.Queue, "unsure", recordHasExpired)))
			d.WantCommand(d.settings, 0, "", "dead-letters", "done", d.Queue, "--id", "unsure", "--yes")
			d.Publish("unsure")
			r.WaitSettled("duplicate", 2)
			r.WaitSettled("done", 6)
			d.Posts("unsure", 0)

			d.sql("UPDATE rabbitonce_claims SET record = 'garbage'")
			d.sql(regexp.MustCompile(`DELETE FROM .*;`).FindString(d.WantCommand(d.settings, 0, "foreign", "inspect", d.Queue, "fail")))
			d.WantCommand(d.settings, 1, "nothing is recorded", "inspect", d.Queue, "fail")
			d.WantCommand(d.settings, 0, "foreign", "inspect", d.Queue, "defer")
			d.sql("TRUNCATE rabbitonce_claims")
			r.WaitLog("the store lost records: finished messages that arrive again can be processed again", "cause", "emptied")
		})
	}
}

// Catches: work that is done again after the move of docs/4-options/sql-store.md, also by a replica that restarts with the old settings.
func TestMovingFromRedisRepeatsNothing(t *testing.T) {
	t.Parallel()
	d := newSQLStoreDeployment(t, testkit.PostgreSQL, nil)
	redis := d.StartRedis(testkit.RedisOptions{})
	acl := func(rules string) {
		answer, err := redis.Ask("ACL SETUSER rabbitonce " + rules)
		d.Must(err)
		must.Contain(t, answer, "OK")
	}
	acl("on >secret ~* -@all +evalsha +eval +get +set +del +time +ping +info")
	old := fixture.Env{"REDIS_URL": redis.URL, "REDIS_USERNAME": "rabbitonce", "REDIS_PASSWORD": "secret"}
	both := fixture.Env{"REDIS_URL": redis.URL, "DEDUP_STORE": "sql", "DEDUP_URL": d.settings["DEDUP_URL"]}
	replicas := []*fixture.Replica{d.Start(old), d.Start(old)}
	early, late := fixture.IDs("early", 200), fixture.IDs("late", 100)

	d.WantCommand(both, 1, "run rabbitonce create-store", "copy-records")
	d.WantCommand(both, 0, "created", "create-store")
	release := make(chan struct{})
	d.Service.Behave(fixture.ForPrefix("slow", testkit.Action{Wait: release}))
	d.Publish("slow")
	d.Begun("slow", 1)
	d.WantCommand(both, 1, "may still be in flight", "copy-records") // too early
	close(release)

	d.Publish(early...)
	d.Answered(early[:50]...)
	for _, r := range replicas {
		r.WantCommand(nil, 0, "", "drain")
	}
	acl("off")
	_, err := redis.Ask("CLIENT KILL USER rabbitonce")
	d.Must(err)
	all := slices.Concat(early, late, []string{"slow"})
	d.Publish(all...)
	d.WantCommand(both, 0, "copied", "copy-records")
	replicas[0].Terminate()
	restarted := d.Start(old)
	restarted.WaitMissing("WRONGPASS")

	for _, r := range []*fixture.Replica{restarted, replicas[1]} {
		d.Start(d.settings).WaitConsuming()
		r.Terminate()
	}
	d.Answered(all...)
	d.Emptied()
	d.Once(all...)
}
