package session

import (
	"time"

	"rabbitonce/proxy/broker"
)

// memoryPollInterval is how often a session that goes on without its skipped deliveries checks for free memory.
const memoryPollInterval = 500 * time.Millisecond

// skippedDeliveries are the deliveries whose bodies did not fit into memory. They are requeued once they would fit.
type skippedDeliveries struct {
	tags    []uint64
	pollDue <-chan time.Time // the next check for free memory, while other messages go on

	// stopsLaterDeliveries is set once an ordered session has skipped a body: no later delivery may overtake it.
	stopsLaterDeliveries bool
}

// keepSkipped keeps a delivery unsettled because its body did not fit into memory. If the body can never fit, the
// delivery is set aside. Otherwise it is requeued later, and an unordered session lowers its prefetch.
func (s *Session) keepSkipped(d *broker.Delivery, fit broker.Fit) error {
	s.skipped.stopsLaterDeliveries = s.Ordered
	if fit == broker.FitsNever {
		return s.setAside(d.DeliveryTag)
	}

	s.sender.batcher.pin(d.DeliveryTag) // no batched ack may cover it
	s.skipped.tags = append(s.skipped.tags, d.DeliveryTag)

	if s.Ordered {
		return nil // endOrderedAfterSkip will end the session
	}

	alreadyWaitsForMemory := s.Consumer.GoesOn()
	if alreadyWaitsForMemory {
		return nil // pollMemory will replace the consumer
	}

	s.Consumer.LowerPrefetch(d)
	return s.beginRenewal()
}

// endOrderedAfterSkip ends an ordered session with ErrRenew once all deliveries before a skipped one are finished.
//
// The next session has the same prefetch. A quorum queue redelivers in the order of return, so a session that took and
// returned only some of the messages would change their order.
func (s *Session) endOrderedAfterSkip() {
	if !s.skipped.stopsLaterDeliveries || len(s.skipped.tags) == 0 { // no tags: the body never fits, and is set aside
		return
	}

	// Do not wait for deliveries that their handlers keep for long. These are pinned, but neither skipped nor set aside.
	keptByHandlers := len(s.sender.batcher.pinned) - len(s.skipped.tags) - len(s.aside.tags)
	if s.inFlight <= keptByHandlers {
		s.startDrain(ErrRenew)
	}
}

// pollMemory replaces the consumer if the skipped bodies fit into memory now. Otherwise it schedules the next check.
func (s *Session) pollMemory() error {
	if s.renewal.active || s.draining {
		return nil // a renewal checks for memory itself
	}

	reserved := s.Consumer.HasRoom()
	if reserved {
		return s.beginRenewal()
	}

	s.skipped.pollDue = time.After(memoryPollInterval)
	return nil
}
