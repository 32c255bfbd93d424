//go:build stacks

package applications

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

func TestWordPressWithASearchInSQL(t *testing.T) {
	const heading = "WordPress with SQL"
	site := startWordPress(t, heading)

	site.query(site.Test, codeBlock(t, applicationsPage, "### "+heading, "sql"))
	site.settings[0] = strings.Replace(site.settings[0], "db.example.com", site.database.Addr, 1)

	t.Run("check", site.testCheckOfQuery)
	t.Run("failures", site.testFailures)
}

func (w wordPress) testCheckOfQuery(t *testing.T) {
	result := w.deploy(t).check(nil)

	must.Equal(t, "exit code", 0, result.Code)
	must.Contain(t, result.Out, "the query runs on a primary", "the search finds the dry request's work at once")

	withoutSpeed := regexp.MustCompile(`.*the query takes.*`).ReplaceAllString(result.Text(), "") // it depends on the machine's load
	must.Omit(t, withoutSpeed, "warn  service", "warn  configuration", w.secret, "DB_PASSWORD")
}

// testFailures kills a replica, WordPress, Redis and MariaDB, each while the answer to saved work is on its way. All along, a
// plugin fails every tenth post before it is saved, and every tenth after that.
func (w wordPress) testFailures(t *testing.T) {
	plugins := filepath.Join(w.dir, "wp-content", "mu-plugins")
	must.Succeed(t, os.MkdirAll(plugins, 0o700))
	must.Succeed(t, os.Rename(w.configure("faulty-plugin.php"), filepath.Join(plugins, "faulty.php")))

	servers := fixture.Shared.Servers
	servers.Redis = fixture.New(t).StartRedis(testkit.RedisOptions{})
	d := deployment{Deployment: fixture.Deploy(t, servers, nil), app: w.application}
	ids := fixture.IDs("order", 200)

	wire := d.StartFaultProxy(w.addr, testkit.Raw)
	victim := d.startReplica(wire.Addr, nil)
	d.startReplica(w.addr, nil)

	// interrupt publishes messages, and calls crash while the answer to one of them is held back.
	interrupt := func(ids []string, crash func()) {
		answer := wire.Barrier(testkit.ToClient, isSuccess)
		d.publishTwice(ids)
		d.Must(answer.Wait(d.Ctx))

		crash()
		answer.Drop()
	}

	d.publishTwice(ids[:40])
	d.waitUntilDone(ids[:3])

	interrupt(ids[40:80], victim.MustKill)
	d.startReplica(wire.Addr, nil)
	interrupt(ids[80:120], func() {
		d.Must(w.server.Kill())
		w.server.start(d.Test)
	})
	interrupt(ids[120:160], func() {
		d.Must(d.Redis.Kill())
		d.Must(d.Redis.Start(d.Ctx))
	})
	interrupt(ids[160:], func() {
		d.Must(w.database.Kill())
		d.Must(w.database.Start(d.Ctx))
	})

	d.waitUntilDone(ids)
	d.Settled()
	d.NoDeadLetters()
	d.wantOneItemEach("order", ids)

	failed, err := filepath.Glob(filepath.Join(w.dir, "failed-*"))
	d.Must(err)
	if len(failed) < 30 { // a crash can take the place of a failure after the commit
		t.Errorf("the plugin has failed %d requests, want about 40", len(failed))
	}
}
