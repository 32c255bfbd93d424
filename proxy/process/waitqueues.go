package process

import (
	"context"
	"slices"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/status"
)

// missingWaitQueueInterval is the pause before a missing wait queue is read again. A wait queue is missing until its
// first message, and the broker logs each reading of a missing queue as an error.
const missingWaitQueueInterval = time.Minute

// withWaitQueues returns a reader that also reads the wait queues that inUse lists. It is not safe for concurrent use.
func withWaitQueues(read depthReader, inUse func() []string) depthReader {
	missingAt := map[string]time.Time{}
	wasMissingRecently := func(name string) bool { return time.Since(missingAt[name]) < missingWaitQueueInterval }

	return func(ctx context.Context, queues []string) map[string]int {
		waitQueues := slices.DeleteFunc(inUse(), wasMissingRecently)
		depths := read(ctx, slices.Concat(queues, waitQueues))

		for _, name := range waitQueues {
			if _, found := depths[name]; !found {
				missingAt[name] = time.Now()
			}
		}
		return depths
	}
}

// waitQueuesInUse lists the wait queues of those source queues for which this replica has seen retries.
func (p *Process) waitQueuesInUse() (names []string) {
	for i, queue := range p.Queues {
		recent := p.History.Recent(i).Sums
		unsuccessful := recent[status.TallyFailed] + recent[status.TallyDeferred] + recent[status.TallyUnknown]

		if unsuccessful > 0 || queue.Status().Retrying > 0 {
			names = append(names, waitQueueNames(&p.Cfg.Queues[i])...)
		}
	}
	return names
}

// countInWaitQueues returns how many messages the latest reading has found in the wait queues of a source queue.
func (p *Process) countInWaitQueues(source *config.Queue) (count int) {
	for _, name := range waitQueueNames(source) {
		if depth := p.depths.get(name); depth != nil {
			count += *depth
		}
	}
	return count
}

// waitQueueNames lists the wait queues of a source queue. It leaves out the work queue, which holds running jobs.
func waitQueueNames(source *config.Queue) (names []string) {
	for _, wait := range broker.WaitQueues(source) {
		if wait.Queue != config.WorkQueueName(source.Name) {
			names = append(names, wait.Queue)
		}
	}
	return names
}
