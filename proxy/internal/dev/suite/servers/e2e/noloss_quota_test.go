//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// plan is a vhost with limits, and with four queues.
type plan struct {
	*stand
	client   *testkit.Client // takes one of the vhost's connections
	queues   []string
	settings env
}

func newPlan(t *testing.T) plan {
	s := newStand(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity}))
	vhost := s.Queue
	s.manage(http.MethodPut, "vhosts/"+vhost, object{}, nil)
	s.manage(http.MethodPut, "permissions/"+vhost+"/guest", object{"configure": ".*", "read": ".*", "write": ".*"}, nil)

	p := plan{stand: s, client: s.Dial(s.Broker.URL + vhost), queues: fixture.IDs("orders", 4)}
	for _, queue := range p.queues {
		s.Must(p.client.DeclareQuorum(queue, nil))
	}
	p.settings = env{
		"RABBITMQ_URL":            s.Broker.URL + vhost,
		"RABBITMQ_MANAGEMENT_URL": s.Broker.ManagementURL,
		"QUEUES":                  strings.Join(p.queues, ","),
	}
	return p
}

func (p plan) limit(name string, value int) {
	p.manage(http.MethodPut, "vhost-limits/"+p.Queue+"/"+name, object{"value": value}, nil)
}

// wantFinding wants a line of the check command with all these words.
func (p plan) wantFinding(words ...string) {
	p.Helper()

	output := p.execute(p.Settings(p.settings), "check", "--timeout", "2m").out
	for line := range strings.Lines(output) {
		if holdsAll(line, words) {
			return
		}
	}
	p.Errorf("no line has %q:\n%s", words, output)
}

func TestNoLossBecauseCheckKnowsTheLimitsOfAPlan(t *testing.T) {
	t.Parallel()
	p := newPlan(t)

	p.limit("max-queues", 4)
	p.wantFinding("FAIL", "max-queues is 4: 4 exist, and 20 more")
	p.limit("max-queues", 23)
	p.wantFinding("warn", "max-queues is 23")
	p.limit("max-queues", 24)
	p.wantFinding("ok", "max-queues is 24")

	p.limit("max-connections", 1)
	p.wantFinding("FAIL", "max-connections is 1")
	p.limit("max-connections", 4)
	p.wantFinding("warn", "max-connections is 4, and each replica uses about 6")
	p.limit("max-connections", 6)
	p.wantFinding("warn", "max-connections is 6")
	p.limit("max-connections", 9)
	p.wantFinding("ok", "max-connections is 9")
}

func TestNoLossWhenConsumersHaveTakenEveryConnection(t *testing.T) {
	t.Parallel()
	p := newPlan(t)
	p.limit("max-connections", len(p.queues)+1)
	r := p.start(p.settings, env{"PREFETCH": "2", "FORWARD_CONCURRENCY": "1"})
	r.WaitConsuming()

	for _, queue := range p.queues {
		for _, id := range append(fixture.IDs("bad-"+queue, 3), "good-"+queue) {
			p.Must(p.client.PublishTo(p.Ctx, queue, fixture.Message(id)))
		}
	}

	for _, queue := range p.queues {
		p.Answered("good-" + queue)
		_, err := p.client.Take(p.Ctx, queue+".dead", 3)
		p.Must(err)
	}
	must.Contain(t, r.Logs.Text(), "consumers give one up")
}
