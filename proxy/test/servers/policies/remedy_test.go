//go:build e2e

package policies

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

// follow runs a line in a shell, in which rabbitmqctl reaches the deployment's broker.
func follow(d *fixture.Deployment, line string) string {
	d.Helper()
	dir := d.TempDir()
	d.Must(os.WriteFile(filepath.Join(dir, "rabbitmqctl"), []byte(d.Broker.CtlScript()), 0o755))
	shell := fixture.InOwnSession(exec.CommandContext(d.Ctx, "sh", "-ec", line))
	shell.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	out, err := shell.CombinedOutput()
	if err != nil {
		d.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// advisedPolicyCommand returns the first command in the remedies of check that changes a policy, or "".
func advisedPolicyCommand(d *fixture.Deployment, settings fixture.Env) string {
	d.Helper()
	var report struct{ Findings []struct{ Remedy string } }
	d.Must(json.Unmarshal([]byte(d.RunCommand(settings, "check", "--json", "--timeout", "1m").Out), &report))
	for _, f := range report.Findings {
		if _, rest, ok := strings.Cut(f.Remedy, "rabbitmqctl "); ok && strings.Contains(rest, "_policy ") {
			return "rabbitmqctl " + rest
		}
	}
	return ""
}

// Catches: advice that replaces the user's policy, and with it the dead-letter exchange.
func TestPolicyRemediesKeepTheOtherKeys(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.Redeclare(d.Queue, d.Client.DeclareQuorum, nil)
	d.Redeclare(d.Dead, d.Client.DeclareQuorum, nil) // a classic queue ignores a policy with a delivery limit
	graveyard := d.Queue + "-graveyard"
	d.Declare(graveyard)
	underPolicy(d, "$", fixture.Object{"dead-letter-exchange": "", "dead-letter-routing-key": graveyard})
	if command := advisedPolicyCommand(d, ordered); command != "" {
		t.Fatalf("without knowing the policy in force, check advises: %s", command)
	}

	definition := fixture.Object{
		"dead-letter-exchange": "", "dead-letter-routing-key": graveyard, "delivery-limit": 50, "expires": 3_600_000, "max-length": 100,
	}
	underPolicy(d, `(\.dead)?$`, definition)
	if command := advisedPolicyCommand(d, d.WithPolicies()); !strings.Contains(command, " rabbitonce-"+d.Queue+" ") {
		t.Fatalf("for a policy of several queues, check advises no policy of our own, but: %s", command)
	}

	underPolicy(d, "$", definition)
	d.Manage(http.MethodPut, "operator-policies/%2F/"+d.Queue,
		fixture.Object{"pattern": "^" + d.Dead + "$", "definition": fixture.Object{"message-ttl": 3_600_000, "max-length": 200}, "priority": -3}, nil)
	settings := ordered.With(d.WithPolicies())
	var followed []string
	for command := advisedPolicyCommand(d, settings); command != ""; command = advisedPolicyCommand(d, settings) {
		if slices.Contains(followed, command) {
			t.Fatalf("advised again: %s", command)
		}
		follow(d, command)
		followed = append(followed, command)
	}
	var policy struct{ Definition fixture.Object }
	d.Manage(http.MethodGet, "policies/%2F/"+d.Queue, nil, &policy)
	want := fixture.Object{
		"dead-letter-exchange": "", "dead-letter-routing-key": graveyard, "max-length": 100.0,
		"delivery-limit": map[bool]float64{true: -1, false: 1_000_000}[d.HasDefaultLimit()],
	}
	must.Equal(t, fmt.Sprintf("the policy after %q", followed), want, policy.Definition)
	must.Omit(t, d.RunCommand(settings, "check", "--timeout", "1m").Out, "policy "+d.Queue) // no danger is left

	d.Publish("a")
	channel, _ := d.OpenChannel()
	d.Must(d.Get(channel).Reject(false))
	d.WaitDepth(graveyard, 1)
}

// Catches: a new policy that does not remove the default limit, or that beats one which the user sets later.
func TestAnAdvisedPolicyYieldsToTheUsersOwn(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.Redeclare(d.Queue, d.Client.DeclareQuorum, nil)
	d.Must(d.Client.Delete(d.Dead))
	settings := ordered.With(d.WithPolicies())
	command := advisedPolicyCommand(d, settings)
	if (command != "") != d.HasDefaultLimit() {
		t.Fatalf("check advises %q", command)
	}
	follow(d, command)
	if again := advisedPolicyCommand(d, settings); again != "" {
		t.Errorf("check still advises %s", again)
	}
	underPolicy(d, "$", fixture.Object{"dead-letter-exchange": "amq.fanout"})
	_, manual, _ := strings.Cut(doctest.Read(t, "docs/5-reference/policies.md"), "```sh\n")
	manual, _, _ = strings.Cut(manual, "```")
	must.Contain(t, follow(d, manual), d.Queue+"\t"+d.Queue, "amq.fanout") // the user's policy is in force
}
