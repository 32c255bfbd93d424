//go:build e2e

package e2e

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

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/must"
)

// followed runs a line in a shell, in which rabbitmqctl reaches the stand's broker.
func (s *stand) followed(line string) string {
	s.Helper()
	dir := s.TempDir()
	s.Must(os.WriteFile(filepath.Join(dir, "rabbitmqctl"), []byte(s.Broker.CtlScript()), 0o755))
	shell := exec.CommandContext(s.Ctx, "sh", "-ec", line)
	shell.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	out, err := shell.CombinedOutput()
	if err != nil {
		s.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// advisedPolicyCommand returns the first command in the remedies of check that changes a policy, or "".
func (s *stand) advisedPolicyCommand(settings env) string {
	s.Helper()
	var report struct{ Findings []struct{ Remedy string } }
	s.Must(json.Unmarshal([]byte(s.run(settings, "check", "--json", "--timeout", "1m").out), &report))
	for _, f := range report.Findings {
		if _, rest, ok := strings.Cut(f.Remedy, "rabbitmqctl "); ok && strings.Contains(rest, "_policy ") {
			return "rabbitmqctl " + rest
		}
	}
	return ""
}

// Catches: advice that replaces the user's policy, and with it the dead-letter exchange.
func TestNoLossByFollowingThePolicyRemedies(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.redeclare(s.Queue, s.Client.DeclareQuorum, nil)
	s.redeclare(s.Dead, s.Client.DeclareQuorum, nil) // a classic queue ignores a policy with a delivery limit
	graveyard := s.Queue + "-graveyard"
	s.Declare(graveyard)
	s.underPolicy("$", object{"dead-letter-exchange": "", "dead-letter-routing-key": graveyard})
	if command := s.advisedPolicyCommand(env{"ORDERING": "queue"}); command != "" {
		t.Fatalf("without knowing the policy in force, check advises: %s", command)
	}

	definition := object{
		"dead-letter-exchange": "", "dead-letter-routing-key": graveyard, "delivery-limit": 50, "expires": 3_600_000, "max-length": 100,
	}
	s.underPolicy(`(\.dead)?$`, definition)
	if command := s.advisedPolicyCommand(s.withPolicies()); command != "" {
		t.Fatalf("for a policy of several queues, check advises: %s", command)
	}

	s.underPolicy("$", definition)
	s.manage(http.MethodPut, "operator-policies/%2F/"+s.Queue,
		object{"pattern": "^" + s.Dead + "$", "definition": object{"message-ttl": 3_600_000, "max-length": 200}, "priority": -3}, nil)
	settings := env{"ORDERING": "queue", "RABBITMQ_MANAGEMENT_URL": s.Broker.ManagementURL}
	var followed []string
	for command := s.advisedPolicyCommand(settings); command != ""; command = s.advisedPolicyCommand(settings) {
		if slices.Contains(followed, command) {
			t.Fatalf("advised again: %s", command)
		}
		s.followed(command)
		followed = append(followed, command)
	}
	var policy struct{ Definition object }
	s.manage(http.MethodGet, "policies/%2F/"+s.Queue, nil, &policy)
	want := object{
		"dead-letter-exchange": "", "dead-letter-routing-key": graveyard, "max-length": 100.0,
		"delivery-limit": map[bool]float64{true: -1, false: 1_000_000}[s.hasDefaultLimit()],
	}
	must.Equal(t, fmt.Sprintf("the policy after %q", followed), want, policy.Definition)
	must.Omit(t, s.run(settings, "check", "--timeout", "1m").out, "policy "+s.Queue) // no danger is left

	s.Publish("a")
	channel, _ := s.channel()
	s.Must(s.get(channel).Reject(false))
	s.holdsReady(graveyard, 1)
}

// Catches: a new policy that does not remove the default limit, or that beats one which the user sets later.
func TestNoLossByFollowingTheRemedyForAQueueWithoutAPolicy(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.redeclare(s.Queue, s.Client.DeclareQuorum, nil)
	s.Must(s.Client.Delete(s.Dead))
	settings := env{"ORDERING": "queue", "RABBITMQ_MANAGEMENT_URL": s.Broker.ManagementURL}
	command := s.advisedPolicyCommand(settings)
	if (command != "") != s.hasDefaultLimit() {
		t.Fatalf("check advises %q", command)
	}
	s.followed(command)
	if again := s.advisedPolicyCommand(settings); again != "" {
		t.Errorf("check still advises %s", again)
	}
	s.underPolicy("$", object{"dead-letter-exchange": "amq.fanout"})
	_, manual, _ := strings.Cut(doctest.Read(t, "docs/policies.md"), "```sh\n")
	manual, _, _ = strings.Cut(manual, "```")
	must.Contain(t, s.followed(manual), s.Queue+"\t"+s.Queue, "amq.fanout") // the user's policy is in force
}
