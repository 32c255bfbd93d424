//go:build e2e

package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
)

// Catches: an ID setting that looks right and is not, redeliveries and retries that count as copies, advice that only a
// programmer finds.
func TestAdvise(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	r := s.start(env{"DEDUP_MODE": "observe", "FORWARD_CONCURRENCY": "32", "DEDUP_ID_FROM": "correlation-id"})
	asks := env{"HEALTH_ADDR": strings.TrimPrefix(r.HealthURL, "http://")}
	var all []string
	all = append(all, fixture.IDs("5b1c9f0e8d6a4a579d0e", 490)...)
	all = append(all, fixture.IDs("5b1c9f0e8d6a4a579d0e", 20)...) // copies
	s.Publish(all...)
	r.WaitLog("advice for DEDUP_ID_FROM")
	s.Emptied()

	got := s.run(asks, "advise", s.Queue)
	if got.code != 0 || !strings.Contains(got.out, "use DEDUP_ID_FROM=message-id: all 510 messages have an ID there") || !strings.Contains(got.out, "20 repeated an earlier ID and content") {
		t.Errorf("%+v", got)
	}
	var advice struct {
		Verdict, Place string
		Proven         bool
		Places         []struct {
			Place            string
			Carried, Repeats int
			Verdict          string
		}
	}
	s.Must(json.Unmarshal([]byte(s.run(asks, "advise", "--json", s.Queue).out), &advice))
	if advice.Verdict != "use" || advice.Place != "message-id" || !advice.Proven || len(advice.Places) == 0 || advice.Places[0].Repeats != 20 {
		t.Errorf("%+v", advice)
	}

	for name, c := range map[string]struct {
		env  env
		args []string
		code int
		says string
	}{
		"another queue": {asks, []string{"advise", "other"}, 1, "does not consume the queue other"},
		"no process":    {env{"HEALTH_ADDR": "127.0.0.1:1"}, []string{"advise", s.Queue}, 1, "is rabbitonce running, with this HEALTH_ADDR?"},
		"no queue":      {asks, []string{"advise"}, 2, "takes 1 argument(s)"},
	} {
		if got := s.run(c.env, c.args...); got.code != c.code || !strings.Contains(got.notes, c.says) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	r.Terminate()

	enforcing := s.start()
	enforcing.WaitConsuming()
	if got := s.run(env{"HEALTH_ADDR": strings.TrimPrefix(enforcing.HealthURL, "http://")}, "advise", s.Queue); got.code != 1 || !strings.Contains(got.notes, "set DEDUP_MODE=observe") {
		t.Errorf("%+v", got)
	}
	s.Settled()
}
