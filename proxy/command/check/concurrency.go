package check

import (
	"maps"
	"slices"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/status/hint"
)

const concurrencySubject = findingSubject("concurrency")

// checkConcurrency says how many requests each address of the services can get at once. FORWARD_CONCURRENCY applies to
// each queue, and a request that waits for a worker can time out and still run.
func checkConcurrency(queues []config.Queue) (findings []finding) {
	loads := loadsByAddress(queues)
	for _, address := range slices.Sorted(maps.Keys(loads)) {
		load := loads[address]
		if load.Queues == 1 {
			findings = append(findings, concurrencySubject.ok("%s can get %d request(s) at once from each replica", address, load.Requests))
			continue
		}

		findings = append(findings, concurrencySubject.info("%s can get %d requests at once from each replica, "+
			"because FORWARD_CONCURRENCY applies to each of its %d queues. With fewer than %d workers (one is for health checks), "+
			"requests wait inside the service, where they can time out and still run: "+
			"add workers, or lower QUEUE_<NAME>_FORWARD_CONCURRENCY",
			address, load.Requests, load.Queues, load.Requests+1))
	}
	return findings
}

func loadsByAddress(queues []config.Queue) map[string]hint.Load {
	loads := map[string]hint.Load{}
	for _, queue := range queues {
		client, err := forward.New(queue.Forward, queue.Name)
		if err != nil {
			continue // checkConfig reports it
		}
		address := client.Address()
		client.Close()

		loads[address] = loads[address].With(queue.Forward.Concurrency)
	}
	return loads
}
