package lostconsumer

import (
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
)

const (
	// evidenceInterval is the pause between two looks for a lost node.
	evidenceInterval = 5 * time.Second

	forLooking broker.Purpose = "cluster check"
)

// Watch shows in the status that the broker keeps the lost consumer's messages, although a new session runs. It looks
// until the broker's timeout has passed or ctx ends. deliveries counts those of the new session.
func (t *Tracker) Watch(ctx context.Context, running *sync.WaitGroup, deliveries func() uint64) {
	loss := t.loss
	t.loss = nil

	verdict := t.Guard.Verdict()
	if loss == nil || loss.announced || verdict.DisconnectedTimeout() == 0 {
		return
	}

	// A lost single active consumer stops the whole queue, even if it held no message.
	blocksQueue := verdict.HasSingleActiveConsumer() && loss.hadDelivery
	if !blocksQueue && !loss.hadUnsettled {
		return
	}

	until := time.Now().Add(loss.keptFor)
	running.Go(func() {
		defer t.hide()

		ctx, cancel := context.WithDeadline(ctx, until)
		defer cancel()

		for pause := quietTime; backoff.Sleep(ctx, pause) == nil; pause = evidenceInterval {
			if blocksQueue && deliveries() > 0 {
				return
			}

			if t.isNodeLost(ctx, loss.host) || blocksQueue && t.standsByAlone(ctx) {
				t.show(until)
			} else {
				t.hide()
			}
		}
	})
}

// isNodeLost reports whether the cluster lacks a node, by the management API or by the lost consumer's own host. A
// connection can also be lost on a sound broker, which keeps no messages.
func (t *Tracker) isNodeLost(ctx context.Context, host string) bool {
	if len(t.Guard.SourceMembers().Offline) > 0 {
		return true
	}
	if broker.HostOf(t.Keeper.LatestConnection()) == host {
		return false
	}

	conn, err := t.Keeper.DialAddress(ctx, host, forLooking)
	if err != nil {
		return ctx.Err() == nil
	}

	broker.Disconnect(conn)
	return false
}

// standsByAlone reports whether messages are ready for a single active consumer that is no replica.
func (t *Tracker) standsByAlone(ctx context.Context) bool {
	ready, _, _ := t.count(ctx, t.Keeper.LatestConnection()) // the session reports an error
	return ready > 0 && !t.otherReplicaConsumes()
}
