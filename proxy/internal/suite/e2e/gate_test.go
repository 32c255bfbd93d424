package e2e

import (
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/fixture"
	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a backlog that is tried, message by message, against a service that is gone; deliveries kept from a replica whose service is there; a
// replica that does not take its part again when its service is back.
func TestOtherReplicasTakeOver(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	other, err := testkit.StartService(nil)
	s.Must(err)
	s.CloseAtEnd(other)
	settings := env{"RETRY_HOLD": "1s", "RETRY_MAX_ATTEMPTS": "1", "FORWARD_CONCURRENCY": "1", "PREFETCH": "50"}
	lonely := s.start(settings)
	lonely.WaitConsuming()
	s.Service.Stop()
	all := fixture.IDs("order", 50)
	s.Publish(all...)
	lonely.WaitMissing("service")
	s.start(settings, env{"FORWARD_URL": other.URL + "/work"}).WaitConsuming()
	s.Must(other.Journal.WaitAnswered(s.Ctx, len(all)))
	s.Emptied()
	// The consumer is asked for the service every two seconds, and no message is tried for that.
	s.Outage(3 * time.Second)
	lonely.hasMetrics(map[string]float64{`rabbitonce_request_seconds_count{outcome="unreachable",queue="{queue}"}`: 1})
	for id, entries := range other.Journal.Keys() {
		if len(entries) != 1 || entries[0].Attempt != "1" || entries[0].Unknown {
			t.Errorf("%d POSTs of %s, the first of attempt %s", len(entries), id, entries[0].Attempt)
		}
	}

	s.Must(s.Service.Start())
	lonely.WaitConsuming()
	more := fixture.IDs("more", 100)
	s.Publish(more...)
	s.Must(s.Service.Journal.WaitAnswered(s.Ctx, 1))
	s.Settled()
	if n := s.Service.Journal.Count() + other.Journal.Count(); n != len(all)+len(more) {
		t.Errorf("%d POSTs of %d messages", n, len(all)+len(more))
	}
	s.NoDeadLetters()
}
