package keepalive

import (
	"context"
	"math/rand/v2"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const (
	// refreshInterval is for an expiry set by a policy, which a client cannot read.
	refreshInterval = 5 * time.Minute
	refreshTimeout  = 30 * time.Second
	// deliveryTimeout ends the wait for a message that has expired or was taken since it was counted, or is very large.
	deliveryTimeout = 5 * time.Second
)

// refresher restarts the expiry time of queues without a consumer (https://www.rabbitmq.com/docs/ttl#queue-ttl). A passive declaration
// does that for a classic queue. A quorum queue needs a consumer, and counts the return of the message that this receives.
type refresher struct {
	keeper *Keeper
	cfg    *config.Queue
	last   time.Time
	queues map[string]*queueState
}

type queueState struct {
	facts   *Facts
	ready   int
	stuckAt int // the depth at which the first message could be neither returned again nor republished; otherwise 0
}

func newRefresher(k *Keeper) *refresher {
	cfg := k.opts.Queue
	r := &refresher{keeper: k, cfg: cfg, last: time.Now(), queues: map[string]*queueState{cfg.Name: {}}}
	if k.Shares() { // each refresh opens a connection, so many queues must not be due together
		r.last = r.last.Add(-rand.N(refreshInterval / 2))
	}
	if cfg.DeadLetterQueue != "" {
		r.queues[cfg.DeadLetterQueue] = &queueState{}
	}
	for _, wait := range broker.WaitQueues(cfg) {
		r.queues[wait.Queue] = &queueState{}
	}
	return r
}

func (r *refresher) refreshIfDue(ctx context.Context) {
	interval := refreshInterval
	if after := expiresAfter(r.keeper.Declaration()); after > 0 {
		interval = min(interval, after/3)
	}
	if time.Since(r.last) < interval {
		return
	}
	r.last = time.Now()
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	conn, disconnect, err := r.keeper.dial(ctx)
	if err != nil {
		return // the queue's consumer reports that
	}
	defer disconnect()
	for name, state := range r.queues {
		if name != r.cfg.Name {
			r.refresh(ctx, conn, name, state)
		} else if r.keeper.opts.Idle() {
			_ = r.keeper.withTurn(ctx, func() error { r.refresh(ctx, conn, name, state); return nil })
		} else {
			*state = queueState{}
		}
	}
}

func (r *refresher) refresh(ctx context.Context, conn *broker.Connection, queue string, s *queueState) {
	ready, consumers, err := broker.CountQueue(conn, queue, broker.AccessRead)
	if broker.EndReasonOf(err) == broker.EndQueueMissing {
		if s.ready > 0 && queue != r.cfg.Name {
			r.keeper.noteVanished(queue)
		}
		*s = queueState{}
	}
	if err != nil {
		return
	}
	s.ready = ready
	if consumers > 0 || s.stuckAt > 0 && ready >= s.stuckAt {
		return
	}
	if r.isWaitQueue(queue) { // nobody else declares these
		s.facts = &Facts{Type: broker.TypeQuorum}
	} else if s.facts == nil {
		if s.facts, err = readFacts(conn, queue); err != nil {
			s.facts = nil
			return
		}
	}
	s.stuckAt = 0
	if s.facts.Type == broker.TypeQuorum && r.worthTouching(queue, s) && !r.touch(ctx, conn, queue, s) {
		s.stuckAt = ready
		r.keeper.logRisk(Risk{
			"the queue " + queue + " is no longer kept from expiring, because its first message could reach a delivery limit",
			"make sure that neither x-expires nor a policy lets it expire",
		})
	}
}

func (r *refresher) isWaitQueue(queue string) bool {
	return queue != r.cfg.Name && queue != r.cfg.DeadLetterQueue
}

// freeNacks is the version from which a nack does not count towards the delivery limit.
const freeNacks = 403

// worthTouching is false where a delivery limit is a greater danger than an expiry of which there is no sign. Each process may add a
// return to a message that it cannot republish.
func (r *refresher) worthTouching(queue string, s *queueState) bool {
	switch f := s.facts; {
	case s.ready == 0, f.Unlimited(), f.Has("x-expires"), r.keeper.Facts().Has("x-expires"):
		return true
	case queue == r.cfg.DeadLetterQueue:
		return f.Version >= freeNacks || f.Version < 400 && !f.Has("x-delivery-limit")
	}
	return !r.cfg.Ordering.Enabled()
}

// touch consumes for a moment, and reports whether doing so again is safe.
func (r *refresher) touch(ctx context.Context, conn *broker.Connection, queue string, s *queueState) (repeatable bool) {
	prefetch, ordered := 1, queue == r.cfg.Name && r.cfg.Ordering.Enabled()
	if ordered {
		prefetch = r.cfg.Prefetch // fewer would return behind the others that have been returned before
	}
	ch, deliveries, err := subscribe(conn, queue, prefetch)
	if err != nil {
		return true
	}
	defer func() { _ = ch.Close() }()
	if s.ready == 0 || s.facts.Unlimited() || r.isWaitQueue(queue) { // the limit of a wait queue only sends a message home early
		return true
	}
	select {
	case <-time.After(deliveryTimeout):
		return false
	case d, ok := <-deliveries:
		if ok && !ordered && s.facts.Version >= freeNacks {
			return ch.Cancel(consumerTag, false) == nil && d.Nack(false, true) == nil
		}
		if !ok || broker.DeliveryCount(&d)+1 < broker.ReturnsLimit {
			return ok
		}
		// A copy starts a new count. An empty body may be a large one that this connection has skipped.
		return !ordered && len(d.Body) > 0 && ch.Cancel(consumerTag, false) == nil && r.keeper.opts.Republish(ctx, queue, &d) && d.Ack(false) == nil
	}
}
