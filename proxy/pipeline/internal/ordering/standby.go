package ordering

import (
	"context"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
)

// A replica that waits for its turn announces itself to the others. A quorum queue with a single active consumer does not count
// it, and a hand-over without a taker would use up the delivery limit.
//
// The announcement is a short-lived record under an ID that no message can have. It is only a hint: without it, the active replica
// keeps its messages.

// announcementLife is how long the store keeps an announcement, which is repeated every standbyInterval.
const announcementLife = 3 * standbyInterval

func (o *Order) standbyKey() string {
	return id.Key(o.Cfg.Dedup.Prefix, o.Cfg.Dedup.Consumer, id.ID{Source: "standby", Value: "ready"})
}

// hidesStandby reports whether the broker's count of consumers may leave out those that stand by.
func (o *Order) hidesStandby() bool {
	facts := o.Keeper.Facts()
	return facts.Type == broker.TypeQuorum && !facts.ServesAllConsumers()
}

func (o *Order) announceStandby(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, standbyInterval)
	defer cancel()
	_ = o.Store.Succeed(ctx, o.standbyKey(), 0, 0, announcementLife) // the store's gate reports an outage
	o.announced.Store(new(time.Now()))
}

// standbyExists reports whether another replica has announced itself.
func (o *Order) standbyExists(ctx context.Context) bool {
	if own := o.announced.Load(); own != nil && time.Since(*own) <= announcementLife {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, standbyInterval)
	defer cancel()
	seen, err := o.Store.Look(ctx, o.standbyKey())
	return err == nil && seen.Found
}
