//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a Redis that comes back empty while log, page and commands say that all is well, and an alarm at a first start.
func TestNoLossOfRecordsGoesUnreported(t *testing.T) {
	t.Parallel()
	const lost, metric = "lost records", "rabbitonce_store_loss_timestamp_seconds"
	redis := fixture.New(t).StartRedis(testkit.RedisOptions{Volatile: true})
	s := newStandOn(t, shared.Broker, redis, nil)
	all := s.Settings()
	r := s.start()
	s.Publish("a", "b")
	r.waitSettled("done", 2)
	s.Until("a marker", func() (bool, error) {
		return strings.Contains(r.command(all, "inspect", s.Queue, "c").notes, "normal after the first start"), nil
	})
	r.hasMetrics(map[string]float64{metric: 0})

	s.Must(redis.Kill())
	s.Must(redis.Start(s.Ctx))
	s.Publish("a")
	r.waitSettled("done", 3)
	reports := func(r *replica) {
		t.Helper()
		r.WaitLog("the store lost records: finished messages that arrive again are processed again")
		r.WaitMetric(metric, 1)
		for path, want := range map[string]string{"/": lost, "/status": `"emptied"`} {
			if _, body, err := r.Get(s.Ctx, path); err != nil || !strings.Contains(string(body), want) {
				t.Errorf("%s lacks %q (%v):\n%s", path, want, err, body)
			}
		}
		r.wants(all, 0, lost, "inspect", s.Queue)
	}
	reports(r)
	r.wants(all, 0, lost, "inspect", s.Queue, "a")
	r.wants(all, 1, lost, "inspect", s.Queue, "b")
	r.Terminate()
	reports(s.start())
}
