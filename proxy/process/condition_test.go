package process

import (
	"time"

	"rabbitonce/proxy/page"
	"rabbitonce/proxy/status"
)

// allWell is a queue that is consumed.
func allWell() status.Snapshot {
	up := status.Dependency{Up: true, Since: time.Unix(1000, 0)}
	return status.Snapshot{
		Status: status.Status{State: status.StateConsuming, Started: time.Unix(0, 0), Store: up, Version: "test"},
		Queue:  status.Queue{Name: "orders", Consumer: up, Service: up, DeadLetters: up, WaitQueues: up, DeadLetterQueue: "orders.dead", Prefetch: 16, Concurrency: 4},
	}
}

// viewOf is the page of these queues, which have one state and store: the first one's.
func viewOf(queues ...status.Snapshot) page.PageView {
	s := queues[0].Status
	for _, q := range queues {
		s.Queues = append(s.Queues, q.Queue)
	}
	return page.ViewPage(s, queues, time.Unix(3600, 0))
}
