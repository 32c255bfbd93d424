package session

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// AsideTime is how long deliveries stay set aside before they are requeued: below RabbitMQ's default consumer_timeout of 30
// minutes, at which the broker would take back all other deliveries as well.
const AsideTime = 25 * time.Minute

// trialTime is how long a message is held alone during a cautious start. If the process survives that, the next one may come: a
// slow request or a retry must not stop the queue.
const trialTime = time.Second

// roomInterval is how often a session that goes on without its skipped bodies looks for room.
const roomInterval = 500 * time.Millisecond

// ErrRenew is the result of an ordered session that is to be followed by a new one at once.
var ErrRenew = errors.New("the consumer is being replaced")

// Observer is told about deliveries that a session keeps without their bodies. Its methods run in the session's goroutine.
type Observer interface {
	BodySkipped(d *broker.Delivery, size int64, fit broker.Fit)
	CountSetAside(n int)
	// Renewing precedes the closing of the channel of a session that ends with ErrRenew.
	Renewing(ctx context.Context)
}

// renewal replaces a session's consumer. That is the only way to change the prefetch, and to win back the part of it that
// set-aside deliveries occupy.
type renewal struct {
	observer Observer
	drain    context.CancelCauseFunc
	active   bool          // the consumer is cancelled, and the next has not started
	blocked  bool          // an ordered session has skipped a body, and starts nothing behind it
	room     chan struct{} // closed when the next may start
	waiter   sync.WaitGroup
	skipped  []uint64 // deliveries to requeue when there is room for their bodies
	aside    []uint64 // deliveries to requeue at asideDue
	asideDue <-chan time.Time
	trialEnd <-chan time.Time
	roomDue  <-chan time.Time // the next look for room while other messages go on
	vacated  int              // places in the prefetch of the current consumer that will not come free soon
}

// Observe must be called before Run.
func (s *Session) Observe(o Observer) { s.renewal.observer = o }

// receiveWithBody calls receive if there was memory for the body. Otherwise the session keeps the delivery.
func (s *Session) receiveWithBody(ctx context.Context, d *broker.Delivery, start func(context.Context, *broker.Delivery)) error {
	if s.renewal.blocked {
		s.Consumer.DropBody(d)
		return nil
	}
	if size, fit := s.Consumer.AttachBody(d); fit != broker.Fits {
		s.renewal.observer.BodySkipped(d, size, fit)
		return s.keepSkipped(d, fit)
	}
	if current, next := s.Consumer.Prefetch(); current != next {
		if err := s.renew(); err != nil {
			return err
		}
	}
	s.renewal.trialEnd = nil
	if s.Consumer.StartsSingly() && broker.DeliveryCount(d) < broker.ArrivalLimit { // others leave for a wait queue first
		s.renewal.trialEnd = time.After(trialTime)
	}
	return s.receive(ctx, d, start)
}

func (s *Session) keepSkipped(d *broker.Delivery, fit broker.Fit) error {
	s.renewal.blocked = s.Ordered
	if fit == broker.FitsNever {
		return s.setAside(d.DeliveryTag)
	}
	s.out.batcher.pin(d.DeliveryTag)
	s.renewal.skipped = append(s.renewal.skipped, d.DeliveryTag)
	if s.Ordered {
		return nil // see renewInOrder
	}
	if s.Consumer.GoesOn() {
		return nil // see lookForRoom
	}
	s.Consumer.LowerPrefetch(d)
	return s.renew()
}

// renewInOrder ends an ordered session once all deliveries before a skipped one are finished. The next session has the same
// prefetch: a quorum queue redelivers in the order of return, so one that took and returned only a part would change the order.
func (s *Session) renewInOrder() {
	r := &s.renewal
	if !r.blocked || len(r.skipped) == 0 {
		return
	}
	if vacated := len(s.out.batcher.pinned) - len(r.skipped) - len(r.aside); s.open <= vacated {
		r.drain(ErrRenew)
	}
}

// Renew ends an ordered session with ErrRenew. A handler may call it.
func (s *Session) Renew() { s.renewal.drain(ErrRenew) }

// renew cancels the consumer of an unordered session. Run starts the next.
func (s *Session) renew() error {
	if s.renewal.active || s.draining {
		return nil
	}
	s.renewal.active = true
	return s.Consumer.Cancel()
}

func (s *Session) renewing() bool { return s.renewal.active && !s.draining }

// awaitRoom waits in the background, because room comes free only while Run settles deliveries.
func (s *Session) awaitRoom(ctx context.Context) {
	room := make(chan struct{})
	s.renewal.room = room
	s.renewal.waiter.Go(func() {
		if s.Consumer.AwaitRoom(ctx) == nil {
			close(room)
		}
	})
}

// lookForRoom replaces the consumer once the skipped bodies fit.
func (s *Session) lookForRoom() error {
	if s.renewal.active || s.draining || s.Consumer.HasRoom() { // during a renewal, awaitRoom looks
		return s.renew()
	}
	s.renewal.roomDue = time.After(roomInterval)
	return nil
}

// finishRenewal starts the next consumer and returns its deliveries; nil during a drain.
func (s *Session) finishRenewal() (<-chan broker.Delivery, error) {
	r := &s.renewal
	if r.room = nil; s.draining {
		return nil, nil
	}
	if s.Consumer.GoesOn() {
		r.roomDue = time.After(roomInterval)
	} else if err := s.out.requeuePinned(r.skipped); err != nil {
		return nil, err
	} else {
		r.skipped, r.roomDue = nil, nil
	}
	r.active, r.vacated = false, 0
	err := s.Consumer.Subscribe()
	return s.Consumer.Deliveries, err
}

// end cleans up after Run. It returns ErrRenew if that is why the session drained.
func (r *renewal) end(drainCtx context.Context) error {
	r.drain(ErrEnded)
	r.waiter.Wait()
	r.observer.CountSetAside(0)
	if errors.Is(context.Cause(drainCtx), ErrRenew) {
		r.observer.Renewing(context.WithoutCancel(drainCtx))
		return ErrRenew
	}
	return nil
}

// asideTime allows for a queue whose consumer timeout is below the default.
func (s *Session) asideTime() time.Duration {
	if s.Limits != nil && s.Limits().ConsumerTimeout < 2*config.LongestHold {
		return s.Limits().ConsumerTimeout / 2
	}
	return AsideTime
}

// vacate notes that a delivery will stay unsettled for long, and replaces the consumer once such take up half its prefetch.
func (s *Session) vacate(tag uint64) error {
	r := &s.renewal
	s.out.batcher.pin(tag)
	if r.asideDue == nil {
		r.asideDue = time.After(s.asideTime())
	}
	r.vacated++
	if prefetch, _ := s.Consumer.Prefetch(); s.Ordered || 2*r.vacated < prefetch {
		return nil
	}
	return s.renew()
}

func (s *Session) setAside(tag uint64) error {
	s.renewal.aside = append(s.renewal.aside, tag)
	s.renewal.observer.CountSetAside(len(s.renewal.aside))
	return s.vacate(tag)
}

// recall requeues the deliveries that were set aside.
func (s *Session) recall() error {
	r := &s.renewal
	aside := r.aside
	if r.aside, r.asideDue = nil, nil; len(aside) == 0 {
		return nil
	}
	s.renewal.observer.CountSetAside(0)
	if s.Ordered {
		r.drain(ErrRenew)
		return nil
	}
	return s.out.requeuePinned(aside)
}

// kept lists what to requeue before the channel closes, which unlike a requeue counts towards a delivery limit on every version.
func (s *Session) kept() []uint64 {
	if s.Ordered {
		return nil
	}
	return slices.Concat(s.renewal.skipped, s.renewal.aside)
}
