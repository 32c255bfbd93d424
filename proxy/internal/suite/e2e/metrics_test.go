package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: counters that miss a way out of the pipeline, count a copy or an attempt twice, or disagree with what the service and
// the broker saw.
func TestMetricsTellWhatHappened(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		first := r.Attempt == "1"
		switch kind, _, _ := strings.Cut(r.Key, "-"); {
		case kind == "failing", kind == "failsfirst" && first:
			return answer(500)
		case kind == "rejected":
			return answer(422)
		case kind == "busy" && first:
			return answer(503, "Retry-After", "1")
		case kind == "cut" && first:
			return testkit.Action{Close: true}
		}
		return testkit.Action{}
	})
	r := s.start(env{"RETRY_BACKOFF": "50ms", "RETRY_MAX_ATTEMPTS": "2", "FORWARD_TIMEOUT": "1s", "DEDUP_LEASE": "3s", "FORWARD_CONCURRENCY": "8"})

	s.publish(ids("fine", 20)...)
	s.publish(ids("failing", 3)...)
	s.publish(ids("failsfirst", 4)...)
	s.publish(ids("rejected", 2)...)
	s.publish(ids("busy", 2)...)
	s.publish(ids("cut", 3)...)
	s.answered(ids("fine", 20)...)
	other := message("fine-0")
	other.Body = []byte("another body")
	nameless := message("")
	s.must(s.client.PublishTo(s.ctx, s.queue, other, nameless, nameless))
	s.publish(ids("fine", 5)...) // copies of what is done
	const published = 20 + 3 + 4 + 2 + 2 + 3 + 1 + 2 + 5

	letters := map[string]int{}
	for _, l := range s.letters(3 + 2 + 1 + 2) {
		letters[fmt.Sprint(l.Headers["x-rabbitonce-reason"])]++
	}
	s.emptied()
	samples, err := r.Metrics(s.ctx)
	s.must(err)
	of := func(metric, label string) map[string]float64 { // those that are not 0, by one label
		all := map[string]float64{}
		for sample, value := range samples {
			labels, ours := strings.CutPrefix(sample, "rabbitonce_"+metric+"{")
			if ours && value != 0 && strings.Contains(labels, `queue="`+s.queue+`"`) {
				_, rest, _ := strings.Cut(labels, label+`="`)
				name, _, _ := strings.Cut(rest, `"`)
				all[name] += value
			}
		}
		return all
	}
	want := map[string]map[string]float64{
		"deliveries_total outcome":       {"done": 20 + 4 + 2 + 3, "duplicate": 5, "dead_letter": 3 + 2 + 1 + 2},
		"duplicates_total kind":          {"done": 5, "conflict": 1},
		"dead_letters_total reason":      {"attempts-exhausted": 3, "rejected": 2, "conflict": 1, "missing-id": 2},
		"missing_id_total queue":         {s.queue: 2},
		"unrecorded_total queue":         {},
		"posts_in_flight queue":          {},
		"waiting queue":                  {},
		"request_seconds_count outcome":  {"done": 20 + 4 + 2 + 3, "fail": 3*2 + 4, "reject": 2, "defer": 2, "unknown": 3},
		"end_to_end_seconds_count queue": {s.queue: 20 + 4 + 2 + 3},
	}
	got := map[string]map[string]float64{}
	for name := range want {
		metric, label, _ := strings.Cut(name, " ")
		got[name] = of(metric, label)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("metrics (-want +got):\n%s", diff)
	}

	// The same, as the others saw it.
	sum := func(values map[string]float64) (total float64) {
		for _, v := range values {
			total += v
		}
		return total
	}
	if ended := sum(got["deliveries_total outcome"]); ended != published {
		t.Errorf("%v deliveries ended, %d messages were published", ended, published)
	}
	entries := s.service.Journal.Entries()
	if asked := sum(got["request_seconds_count outcome"]); int(asked) != len(entries) {
		t.Errorf("%v requests were counted, the service saw %d", asked, len(entries))
	}
	succeeded := 0
	for _, e := range entries {
		if e.Status == 200 {
			succeeded++
		}
	}
	if done := got["request_seconds_count outcome"]["done"]; int(done) != succeeded {
		t.Errorf("%v requests were done, the service answered 200 %d times", done, succeeded)
	}
	for reason, n := range got["dead_letters_total reason"] {
		if int(n) != letters[reason] {
			t.Errorf("%v dead letters %s were counted, the queue had %d", n, reason, letters[reason])
		}
	}
	if ok := samples[`rabbitonce_store_operations_total{operation="succeed",result="ok"}`]; int(ok) != succeeded {
		t.Errorf("%v successes were recorded, %d happened", ok, succeeded)
	}
	if lost := samples["rabbitonce_lease_lost_total"]; lost != 0 {
		t.Errorf("%v leases were lost", lost)
	}
	s.settled()
}
