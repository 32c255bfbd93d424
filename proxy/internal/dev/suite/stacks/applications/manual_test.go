//go:build stacks

package applications

import (
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
)

const page = "docs/2-adopt/unchanged-application.md"

var secretInManual = regexp.MustCompile(`\b(PASSWORD|TOKEN|SESSION)\b`)

// deployment is a queue in front of an application.
type deployment struct {
	*fixture.Deployment
	app *application
}

func (a *application) deploy(t *testing.T) deployment {
	return deployment{Deployment: fixture.Deploy(t, fixture.Shared.Servers, nil), app: a}
}

// settingsFile saves the manual's settings for the application at addr. Each of changes replaces a line, or removes it if empty.
func (d deployment) settingsFile(addr string, changes fixture.Env) string {
	section := doctest.Section(d.T, page, "### "+d.app.name)
	text := fixture.Submatch(d.T, section, "(?s)```\n(.*?)```")

	text = strings.NewReplacer("https://", "http://", "app.example.com", addr).Replace(text)
	text = secretInManual.ReplaceAllLiteralString(text, d.app.secret)

	for name, value := range changes {
		text = regexp.MustCompile("(?m)^"+name+"=.*\n").ReplaceAllString(text, "")
		if value != "" {
			text += name + "=" + value + "\n"
		}
	}
	return fixture.TempFile(d.T, text)
}

// environment names the broker, the store and the queue. It also shortens the waits after a crash.
func (d deployment) environment() fixture.Env {
	env := d.Settings(fixture.Env{"FORWARD_TIMEOUT": "20s", "DEDUP_LEASE": "10s", "ADMIN_ADDR": "none"})
	delete(env, "FORWARD_URL")
	return env
}

// startReplica returns a replica that consumes, and reaches the application at addr.
func (d deployment) startReplica(addr string, changes fixture.Env) *fixture.Replica {
	replica := d.Launch(d.Binary, d.environment(), "--env-file", d.settingsFile(addr, changes))
	replica.WaitConsuming()
	return replica
}

// check sends the manual's sample as a dry request.
func (d deployment) check(changes fixture.Env) fixture.Result {
	sample := fixture.Submatch(d.T, doctest.Read(d.T, page), `echo '(.*)' > sample.json`)
	file := d.settingsFile(d.app.addr, changes)

	return d.Execute(d.environment(), "check", "--timeout", "1m", "--env-file", file, "--dry-request", sample)
}

// testCheck begins with the settings for a handler, and applies what check prints. They must lead to the manual's.
func (a *application) testCheck(t *testing.T) {
	d := a.deploy(t)
	changes := fixture.Env{"FORWARD_STATUS_DONE": "204", "FORWARD_DONE_TEXT": ""}

	first := d.check(changes)
	must.Equal(t, "exit code with 204", 1, first.Code)

	failure := fixture.LineWith(first.Out, []string{"FAIL", "service of"})
	for _, setting := range regexp.MustCompile(`(FORWARD_\w+)=(\S+)`).FindAllStringSubmatch(failure, -1) {
		must.Contain(t, doctest.Section(t, page, "### "+a.name), setting[0]+"\n")
		changes[setting[1]] = setting[2]
	}

	second := d.check(changes)
	must.Equal(t, "exit code after the remedy", 0, second.Code)
	must.Contain(t, second.Out, "the search finds the dry request's work at once", "the health path fails without the login")
	must.Omit(t, second.Out, "warn  service", "info  service", "warn  configuration")
	must.Omit(t, first.Text()+second.Text(), a.secret)
}
