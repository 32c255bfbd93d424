package pipeline

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/pipeline/resolve/table"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/symptom"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestEveryHoldHasANotice(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env(
		"ORDERING=queue", "FORWARD_ON_UNKNOWN=table", "FORWARD_TABLE_URL=postgres://rabbitonce@db/orders"))
	shared := &Shared{
		Cfg:      cfg,
		Log:      slog.New(slog.DiscardHandler),
		Tables:   table.NewPool(),
		Symptoms: new(symptom.Monitor),
		Backlogs: new(backlog.Monitor),
	}
	defer shared.Tables.Close()

	queue, err := NewQueue(shared, &cfg.Queues[0], NewMetrics(prometheus.NewRegistry(), "test"))
	must.Succeed(t, err)

	for _, hold := range queue.loop.Holds {
		explains := func(condition status.Condition) bool { return condition.Name == hold.Name }
		if !slices.ContainsFunc(status.Conditions, explains) {
			t.Errorf("status/holds.go has no text for the hold %q", hold.Name)
		}
	}
}
