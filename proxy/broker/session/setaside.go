package session

import (
	"time"

	"rabbitonce/proxy/config"
)

// AsideTime is how long deliveries stay set aside before they are requeued. It is below RabbitMQ's default
// consumer_timeout of 30 minutes, at which the broker would take back all other deliveries as well.
const AsideTime = 25 * time.Minute

// asideDeliveries are the deliveries that are set aside: unsettled, and without a handler.
type asideDeliveries struct {
	tags      []uint64
	recallDue <-chan time.Time // when to requeue them
}

// setAside keeps a delivery unsettled until the next recall.
func (s *Session) setAside(tag uint64) error {
	s.aside.tags = append(s.aside.tags, tag)
	s.observer.CountSetAside(len(s.aside.tags))

	return s.vacate(tag)
}

// vacate notes that a delivery will stay unsettled for long. Once such deliveries take up half of the prefetch, an
// unordered session replaces its consumer, because those deliveries do not count against the prefetch of a new
// consumer.
func (s *Session) vacate(tag uint64) error {
	s.sender.batcher.pin(tag) // no batched ack may cover it
	s.renewal.vacated++

	if s.aside.recallDue == nil {
		s.aside.recallDue = time.After(s.asideTime())
	}

	prefetch, _ := s.Consumer.Prefetch()
	belowHalf := 2*s.renewal.vacated < prefetch
	if s.Ordered || belowHalf {
		return nil
	}
	return s.beginRenewal()
}

// recall requeues the deliveries that were set aside. An ordered session can do that only by ending.
func (s *Session) recall() error {
	tags := s.aside.tags
	s.aside = asideDeliveries{}
	if len(tags) == 0 {
		return nil
	}
	s.observer.CountSetAside(0)

	if s.Ordered {
		s.startDrain(ErrRenew)
		return nil
	}
	return s.sender.requeuePinned(tags)
}

// asideTime returns how long deliveries may stay set aside: AsideTime, or half of the queue's consumer timeout if that
// timeout is below the default.
func (s *Session) asideTime() time.Duration {
	if s.Limits != nil && s.Limits().ConsumerTimeout < 2*config.LongestHold {
		return s.Limits().ConsumerTimeout / 2
	}
	return AsideTime
}
