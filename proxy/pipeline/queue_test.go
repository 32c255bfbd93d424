package pipeline

import (
	"log/slog"
	"testing"

	"rabbitonce/proxy/internal/kit/configtest"
)

func TestOrderedQueuesShareNoConnection(t *testing.T) {
	for ordering, want := range map[string]bool{"": true, "queue": false} {
		cfg := configtest.Load(t, configtest.Env("QUEUES=a,b,c,d,e", "ORDERING="+ordering))
		shared, metrics := &Shared{Cfg: cfg, Log: slog.New(slog.DiscardHandler)}, NewMetrics(nil, "")
		shares := false
		for _, queue := range cfg.Queues {
			q, err := NewQueue(shared, queue, metrics)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(q.Close)
			shares = shares || q.broker.Shares()
		}
		if shares != want {
			t.Errorf("ORDERING=%s: shares a connection: %t, want %t", ordering, shares, want)
		}
	}
}
