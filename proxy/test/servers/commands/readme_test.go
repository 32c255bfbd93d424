//go:build e2e

package commands

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// pasteBlock runs a block in the shell, and returns the arguments of each of its calls of rabbitonce.
func pasteBlock(t *testing.T, folder, block string) (calls [][]string) {
	const standIn = `rabbitonce() { local IFS=$'\t'; echo "${*/orders.env/$PWD/orders.env}"; }` + "\n"

	shell := exec.CommandContext(t.Context(), "bash", "-euc", standIn+block)
	shell.Dir = folder
	output, err := shell.Output()
	must.Succeed(t, err)

	for line := range strings.Lines(string(output)) {
		calls = append(calls, strings.Split(strings.TrimSpace(line), "\t"))
	}
	return calls
}

func TestTheSettingsOfTheREADMEWorkWhenPasted(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusNoContent}))

	addresses := strings.NewReplacer(
		"amqp://guest:guest@127.0.0.1:5672/", d.Settings()["RABBITMQ_URL"],
		"redis://127.0.0.1:6379/0", d.Settings()["REDIS_URL"],
		"QUEUES=orders", "QUEUES="+d.Queue,
		"http://127.0.0.1:8080", d.Service.URL,
	)
	readme := addresses.Replace(doctest.Read(t, "README.md"))
	block := fixture.Submatch(t, readme, "(?s)```sh\n(cat .*?)```")

	calls := pasteBlock(t, t.TempDir(), block)
	listeners := fixture.Env{"HEALTH_ADDR": "127.0.0.1:0", "ADMIN_ADDR": "none"}
	must.Equal(t, "exit code of check", 0, d.Execute(listeners, calls[0]...).Code)

	replica := d.Launch(d.Binary, fixture.Env{}, calls[1]...)
	d.Publish("paid")
	replica.WaitSettled("done", 1)
	replica.Stop()
	d.Once("paid")
}
