//go:build stacks

package applications

import (
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

const (
	guidePage        = "docs/2-adopt/unchanged-application.md"
	applicationsPage = "docs/2-adopt/applications.md"
	adaptersPage     = "docs/4-options/adapters.md"

	scriptInManual = "127.0.0.1:8081"
)

var (
	secretInManual  = regexp.MustCompile(`\b(PASSWORD|TOKEN|SESSION|CLIENT_SECRET)\b`)
	settingInManual = regexp.MustCompile(`(?m)^(\w+)=('[^']*'|.*)$`)
)

// codeBlock returns the first block in this language under a heading.
func codeBlock(t *testing.T, page, heading, language string) string {
	return fixture.Submatch(t, doctest.Section(t, page, heading), "(?s)\n\n```"+language+"\n(.*?)```")
}

// deployment is a queue in front of an application.
type deployment struct {
	*fixture.Deployment
	app *application
}

func (a *application) deploy(t *testing.T) deployment {
	return deployment{Deployment: fixture.Deploy(t, fixture.Shared.Servers, nil), app: a}
}

// settingsFile saves the manual's settings, with addr in place of the server of FORWARD_URL. Each of changes replaces a
// setting, or removes it if empty.
func (d deployment) settingsFile(addr string, changes fixture.Env) string {
	settings := fixture.Env{"FORWARD_RATE": "10"} // the application shares its cores with the other tests
	for _, setting := range settingInManual.FindAllStringSubmatch(strings.Join(d.app.settings, ""), -1) {
		settings[setting[1]] = secretInManual.ReplaceAllLiteralString(setting[2], d.app.secret)
	}

	var text strings.Builder
	for name, value := range settings.With(changes) {
		if value != "" {
			text.WriteString(name + "=" + value + "\n")
		}
	}

	// The first pair that matches wins.
	target := fixture.Submatch(d.T, settings["FORWARD_URL"], `//(?:.*@)?([^/]+)`)
	pairs := []string{target, addr, "app.example.com", d.app.addr, "https://", "http://", "CLIENT_ID", "bot"}
	if d.app.script != nil {
		pairs = append(pairs, scriptInManual, d.app.script.addr)
	}
	return fixture.TempFile(d.T, strings.NewReplacer(pairs...).Replace(text.String()))
}

// environment names the broker, the store and the queue. It also shortens the waits after a crash.
func (d deployment) environment() fixture.Env {
	env := d.Settings(fixture.Env{"FORWARD_TIMEOUT": "20s", "DEDUP_LEASE": "10s", "ADMIN_ADDR": "none"})

	// The environment would override the manual's file.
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
	return d.checkWith(d.settingsFile(d.app.addr, changes), d.app.sample)
}

func (d deployment) checkWith(settingsFile, message string) fixture.Result {
	sample := "@" + fixture.TempFile(d.T, message)
	return d.Execute(d.environment(), "check", "--timeout", "1m", "--env-file", settingsFile, "--dry-request", sample)
}

// testCheck begins with the settings for a handler, and applies what check prints. They must lead to the manual's.
func (a *application) testCheck(t *testing.T) {
	d := a.deploy(t)
	changes := fixture.Env{"FORWARD_STATUS_DONE": "204", "FORWARD_DONE_TEXT": ""}

	first := d.check(changes)
	must.Equal(t, "exit code with 204", 1, first.Code)

	failure := fixture.LineWith(first.Out, []string{"FAIL", "service of"})
	for _, setting := range regexp.MustCompile(`(FORWARD_\w+)=(\S+)`).FindAllStringSubmatch(failure, -1) {
		must.Contain(t, a.settings[0], setting[0]+"\n")
		changes[setting[1]] = setting[2]
	}

	second := d.check(changes)
	must.Equal(t, "exit code after the remedy", 0, second.Code)
	must.Contain(t, second.Out, "the search finds the dry request's work at once", "the health path fails without the login")
	must.Omit(t, second.Out, "warn  service", "info  service", "warn  configuration")
	must.Omit(t, first.Text()+second.Text(), a.secret)
}
