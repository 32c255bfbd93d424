package process

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/kit/configtest"
)

// Catches: a part that is down and that `missing` does not name.
func TestStatusNamesEachPartThatIsDown(t *testing.T) {
	p, err := New(configtest.Load(t, configtest.Env()), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	q := p.Queues[0]
	parts := map[string]*flow.Dependency{
		"store": p.StoreGate.Dependency, "consumer of queue orders": q.Dependencies().Consumer, "service of queue orders": q.ServiceGate().Dependency,
		"dead letters of queue orders": q.Dependencies().DeadLetters, "wait queues of queue orders": q.Dependencies().WaitQueues,
	}
	for _, part := range parts {
		part.Up()
	}
	if s := p.Status(); s.State != "consuming" || len(s.Missing) > 0 {
		t.Errorf("with everything up: %s, %v", s.State, s.Missing)
	}
	for name, part := range parts {
		part.Down(errors.New("broken"))
		s := p.Status()
		named := slices.ContainsFunc(s.Missing, func(m string) bool { return strings.HasPrefix(m, name+": broken") })
		if s.State != "waiting" || !named || len(s.Missing) != 1 {
			t.Errorf("without %s: %s, %v", name, s.State, s.Missing)
		}
		part.Up()
	}
}
