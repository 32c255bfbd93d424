package check

import (
	"maps"
	"slices"
	"time"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/hint"
)

// dryTiming is how long a successful dry request took.
type dryTiming struct {
	address, target string
	took, timeout   time.Duration
}

// workersFor returns how many workers finish so many simultaneous requests of this length before their timeout.
func (t dryTiming) workersFor(requests int) int {
	requestsPerWorker := max(1, int((t.timeout-1)/max(t.took, time.Millisecond)))
	return (requests + requestsPerWorker - 1) / requestsPerWorker
}

// adviseOnWorkers says how many workers each address needs, if its requests would time out in line for a single one.
func adviseOnWorkers(queues []config.Queue, earlier []finding) (findings []finding) {
	timings := dryTimings(earlier)
	if len(timings) == 0 {
		return nil
	}

	loads := loadsByAddress(queues)
	for _, address := range slices.Sorted(maps.Keys(loads)) {
		findings = append(findings, adviseOnAddress(address, loads[address], timings)...)
	}
	return findings
}

// dryTimings returns a timing for each target. The dry requests of all queues run at once, and may have waited for each
// other, so the quickest counts.
func dryTimings(findings []finding) (timings []dryTiming) {
	for _, f := range findings {
		if f.timing == nil {
			continue
		}

		i := slices.IndexFunc(timings, func(t dryTiming) bool { return t.target == f.timing.target })
		if i < 0 {
			timings = append(timings, *f.timing)
			continue
		}

		timings[i].took = min(timings[i].took, f.timing.took)
		timings[i].timeout = min(timings[i].timeout, f.timing.timeout)
	}
	return timings
}

func adviseOnAddress(address string, load hint.Load, timings []dryTiming) []finding {
	var slowest dryTiming
	workers := 1
	for _, timing := range timings {
		needed := timing.workersFor(load.Requests)
		if timing.address == address && needed > workers {
			slowest, workers = timing, needed
		}
	}
	if workers == 1 {
		return nil
	}

	advice := concurrencySubject.info("the dry request took %v, so one worker would need longer for %d such requests "+
		"than FORWARD_TIMEOUT (%s). %s then needs at least %d workers for each replica",
		slowest.took.Round(10*time.Millisecond), load.Requests, config.ShortDuration(slowest.timeout), address, workers)
	advice.Remedy = "with fewer, lower FORWARD_CONCURRENCY. See " + output.ManualAddress + "docs/5-reference/sizing.md#settings-that-avoid-repeats"
	return []finding{advice}
}
