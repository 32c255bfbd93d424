package check

import (
	"maps"
	"slices"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
)

// addressLoad is what the queues of one replica can send to one address.
type addressLoad struct {
	queues   int
	requests int
}

// checkConcurrency says how many requests each address of the services can get at once. FORWARD_CONCURRENCY applies to
// each queue, and a request that waits for a worker can time out and still run, beside its retry.
func checkConcurrency(queues []config.Queue) (findings []finding) {
	const subject = findingSubject("concurrency")

	loads := loadsByAddress(queues)
	for _, address := range slices.Sorted(maps.Keys(loads)) {
		load := loads[address]
		if load.queues == 1 {
			findings = append(findings, subject.ok("%s can get %d request(s) at once from each replica", address, load.requests))
			continue
		}

		findings = append(findings, subject.info("%s can get %d requests at once from each replica, "+
			"because FORWARD_CONCURRENCY applies to each of its %d queues. With fewer than %d workers (one is for probes), "+
			"requests can time out in line and run twice: add workers, or lower QUEUE_<NAME>_FORWARD_CONCURRENCY",
			address, load.requests, load.queues, load.requests+1))
	}
	return findings
}

func loadsByAddress(queues []config.Queue) map[string]addressLoad {
	loads := map[string]addressLoad{}
	for _, queue := range queues {
		client, err := forward.New(queue.Forward, queue.Name)
		if err != nil {
			continue // checkConfig reports it
		}
		address := client.Address()
		client.Close()

		load := loads[address]
		load.queues++
		load.requests += queue.Forward.Concurrency
		loads[address] = load
	}
	return loads
}
