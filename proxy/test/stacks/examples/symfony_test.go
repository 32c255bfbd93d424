//go:build stacks

package examples

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// TestSymfony sends messages, health checks, lookups and a dry request through Symfony's router. php-fpm is down at first.
func TestSymfony(t *testing.T) {
	d := deploy(t)
	source := t.TempDir()
	d.Must(os.CopyFS(source, os.DirFS("testdata/symfony")))
	php := startService(t, language{"symfony", runCurrentFPM}, source, nil, "symfony")
	origin, _ := php.urls(php.addr)
	settings := fixture.Env{
		"FORWARD_URL": origin + "/index.php/api/{queue}", "FORWARD_HEADERS": "Host: shop.example.com\nX-Forwarded-Proto: https",
		"FORWARD_HEALTH_PATH": "/up", "FORWARD_ON_UNKNOWN": "lookup", "FORWARD_LOOKUP_URL": origin + "/index.php/invoices/{id}",
		"FORWARD_TIMEOUT": "5s", "RETRY_MAX_ATTEMPTS": "1",
	}
	d.Must(php.kill())
	d.Publish("paid", "paid", "invalid", "broken", "killed")
	replica := d.Start(settings)
	replica.WaitLog("waiting", "part", "service")
	d.Must(php.start(d.Ctx))

	letters := map[string]string{}
	for _, letter := range d.Take(d.Dead, 2) {
		letters[letter.MessageId] = fmt.Sprint(letter.Headers["x-rabbitonce-status"])
	}
	must.Equal(t, "statuses of the dead letters", map[string]string{"invalid": "422", "broken": "500"}, letters)
	replica.WaitMetric(`rabbitonce_deliveries_total{outcome="done",queue="{queue}"}`, 2)
	d.NoDeadLetters()
	for _, id := range []string{"paid", "killed"} {
		invoice, err := os.ReadFile(filepath.Join(php.options.Dir, id+".invoice"))
		d.Must(err)
		must.Equal(t, "invoices", id+"\n", string(invoice))
	}

	check := d.Launch(d.Binary, d.Settings(settings), "check", "--dry-request", "{}")
	check.Exits(0)
	must.Contain(t, check.Logs.Text(), "answers at /up", "finds the script", "would succeed", "https://shop.example.com/api/"+d.Queue)
}

func TestSymfonysErrorReachesTheOperator(t *testing.T) {
	t.Parallel()
	application := symfonyStack
	application.mistakes = []insertion{{"autoload.php", "spl_autoload_register", `
		putenv('MESSAGE_TOKEN');
		unset($_ENV['MESSAGE_TOKEN'], $_SERVER['MESSAGE_TOKEN']);`}}
	postgres := startPostgres(t)
	q := application.start(t, postgres, application.routes[0]).newQueue(t)

	sidecar := q.Start(q.env)
	sidecar.WaitProblem("status 500")

	// PHP's error can hold a secret, and the page has no login.
	page := sidecar.Page("/")
	must.Contain(t, page, "is unhealthy")
	must.Omit(t, page, "Environment variable not found")

	check := q.Launch(q.Binary, q.Settings(q.env), "check")
	check.Exits(1)
	must.Contain(t, check.Logs.Text(), "Environment variable not found", "MESSAGE_TOKEN")

	database := "postgres://" + postgres.Environment("symfony")["PGUSER"] + "@" + postgres.Addr + "/symfony"
	verify := q.Launch(q.Binary, q.Settings(q.env), "verify", "--url", q.env["FORWARD_URL"],
		"--body", filepath.Join(q.recipe.source, "order.txt"),
		"--database", database, "--disposable", "symfony", "--work", "invoices")
	_, err := verify.Wait(q.Ctx)
	q.Must(err)
	must.Contain(t, verify.Logs.Text(), "is unhealthy", "MESSAGE_TOKEN")
}
