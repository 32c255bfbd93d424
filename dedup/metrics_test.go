package dedup

import (
	"context"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestMetricsExistFromTheStart(t *testing.T) {
	wantMetricsFromTheStart(t, Config{Store: StoreMemory})
}

func wantMetricsFromTheStart(t *testing.T, cfg Config) {
	registry := prometheus.NewPedanticRegistry()
	s := openStore(t, cfg, WithRegisterer(registry))
	want := map[string]float64{"rabbitonce_claim_seconds": 0, "rabbitonce_lease_lost_total": 0}
	for _, w := range opKinds() {
		want["rabbitonce_store_operations_total "+string(w)+" ok"] = 0
		want["rabbitonce_store_operations_total "+string(w)+" error"] = 0
	}
	wantEqual(t, "at the start", want, gather(t, registry))
	must(t, errOf(s.Claim(context.Background(), claimRequest(testKey(t)))))
	want["rabbitonce_claim_seconds"] = 1
	want["rabbitonce_store_operations_total claim ok"] = 1
	wantEqual(t, "after a claim", want, gather(t, registry))
}

// gather returns each series' count, by its name and label values.
func gather(t *testing.T, registry prometheus.Gatherer) map[string]float64 {
	t.Helper()
	families, err := registry.Gather()
	must(t, err)
	values := map[string]float64{}
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			name := family.GetName()
			for _, label := range metric.GetLabel() {
				name += " " + label.GetValue()
			}
			values[name] = metric.GetCounter().GetValue() + float64(metric.GetHistogram().GetSampleCount())
		}
	}
	return values
}
