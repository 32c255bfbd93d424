package dedup

import "testing"

func TestProbeLeavesNothingBehind(t *testing.T) {
	eachStore(t, func(b *bench) {
		for range 2 {
			must(b, b.store.Probe(b.Context(), b.key))
		}
		b.absent()

		b.claim(Claimed)
		if err := b.store.Probe(b.Context(), b.key); err != nil {
			b.Errorf("probe of a key in use: %v", err)
		}
		if rec := b.record(); rec.State != StateProcessing {
			b.Errorf("the probe changed the record: %+v", rec)
		}
	})
}
