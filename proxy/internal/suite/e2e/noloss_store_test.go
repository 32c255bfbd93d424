package e2e

import (
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a Redis that comes back empty while log, page and commands say that all is well, and an alarm at a first start.
func TestNoLossOfRecordsGoesUnreported(t *testing.T) {
	t.Parallel()
	const lost, metric = "lost records", "rabbitonce_store_loss_timestamp_seconds"
	redis, err := testkit.StartRedis(t.Context(), testkit.RedisOptions{Volatile: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = redis.Close() })
	s := newStandOn(t, shared.Broker, redis, nil)
	all := s.redriveEnv()
	r := s.start()
	s.publish("a", "b")
	r.waitSettled("done", 2)
	s.eventually("a marker", func() (bool, error) {
		return strings.Contains(r.command(all, "inspect", s.queue, "c").notes, "normal after the first start"), nil
	})
	r.hasMetrics(map[string]float64{metric: 0})

	s.must(redis.Kill())
	s.must(redis.Start(s.ctx))
	s.publish("a")
	r.waitSettled("done", 3)
	reports := func(r *replica) {
		t.Helper()
		r.waitLog("the store lost records: finished messages that arrive again are processed again")
		r.waitMetric(metric, 1)
		for path, want := range map[string]string{"/": lost, "/status": `"emptied"`} {
			if _, body, err := r.Get(s.ctx, path); err != nil || !strings.Contains(string(body), want) {
				t.Errorf("%s lacks %q (%v):\n%s", path, want, err, body)
			}
		}
		r.wants(all, 0, lost, "inspect", s.queue)
	}
	reports(r)
	r.wants(all, 0, lost, "inspect", s.queue, "a")
	r.wants(all, 1, lost, "inspect", s.queue, "b")
	r.term()
	reports(s.start())
}
