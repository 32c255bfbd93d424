package pipeline

import (
	"context"
	"sync/atomic"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// announcementLife is how long the store keeps an announcement, which is repeated every standbyInterval.
const announcementLife = 3 * standbyInterval

// standby tells the replicas of an ordered queue that one of them is waiting for its turn. A quorum queue with a single active
// consumer does not count the others, and a hand-over to nobody would use up the delivery limit.
//
// The announcement is a short-lived record under an ID that no message can have. It is only a hint: without it, the active replica
// keeps its messages.
type standby struct {
	store     *dedup.Store
	key       string
	announced atomic.Pointer[time.Time] // by this process
}

func newStandby(store *dedup.Store, cfg *config.Queue) *standby {
	return &standby{store: store, key: id.Key(cfg.Dedup.Prefix, cfg.Dedup.Consumer, id.ID{Source: "standby", Value: "ready"})}
}

// hidesStandby reports whether the broker's count of consumers may leave out those that stand by.
func (q *Queue) hidesStandby() bool {
	facts := q.broker.Facts()
	return facts.Type == broker.TypeQuorum && !facts.ServesAllConsumers()
}

func (s *standby) announce(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, standbyInterval)
	defer cancel()
	_ = s.store.Succeed(ctx, s.key, 0, 0, announcementLife) // the store's gate reports an outage
	s.announced.Store(new(time.Now()))
}

// exists reports whether another replica has announced itself.
func (s *standby) exists(ctx context.Context) bool {
	if own := s.announced.Load(); own != nil && time.Since(*own) <= announcementLife {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, standbyInterval)
	defer cancel()
	seen, err := s.store.Look(ctx, s.key)
	return err == nil && seen.Found
}
