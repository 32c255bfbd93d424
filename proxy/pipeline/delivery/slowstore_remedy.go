package delivery

import (
	"fmt"
	"time"

	"rabbitonce/proxy/config"
)

const useNearerStore = "use a store that is nearer or less busy"

// tightestLimit finds the setting that allows the fewest claims at a time. It returns the share of that allowance that
// one claim takes up, and the advice for an operator. requestShare is as in [SlowStoreWatch.NoteClaim].
func tightestLimit(cfg *config.Queue, requestShare float64) (capacityShare float64, remedy string) {
	if cfg.Forward.Rate > 0 {
		return requestShare, useNearerStore + ", or add replicas: with FORWARD_RATE, a replica claims for one request at a time"
	}

	// A message holds its worker slot during its claim. It holds its place in the prefetch, or in the order, for twice
	// as long, because it also waits for its result to be recorded.
	const claimAndResult = 2
	slotShare := requestShare / float64(cfg.Forward.Concurrency)
	prefetchShare := claimAndResult / float64(cfg.Prefetch)

	switch {
	case cfg.Ordering.Enabled() && cfg.Forward.Concurrency == 1:
		return claimAndResult * requestShare, useNearerStore
	case prefetchShare > slotShare:
		return prefetchShare, fmt.Sprintf("%s, or raise PREFETCH (now %d)", useNearerStore, cfg.Prefetch)
	default:
		return slotShare, fmt.Sprintf("%s, or raise FORWARD_CONCURRENCY (now %d): the speed grows in proportion, "+
			"as long as the service has idle workers", useNearerStore, cfg.Forward.Concurrency)
	}
}

// leaseRemedy returns the advice for a lease that is too short for a store with this latency.
func leaseRemedy(cfg *config.Queue, latency time.Duration) string {
	const latenciesPerLease = 10

	suggested := max(latenciesPerLease*latency, 2*cfg.Dedup.Lease)
	return fmt.Sprintf("%s, or set DEDUP_LEASE=%v", useNearerStore, suggested.Round(time.Second))
}
