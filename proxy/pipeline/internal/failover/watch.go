package failover

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status"
)

const (
	// checkInterval is how long a queue may go without a delivery before its host is compared with the others.
	checkInterval = 10 * time.Second

	// The hosts must disagree in every round, because the counts of a busy queue change between two questions, and an
	// election hides a queue for a moment.
	rounds        = 16
	roundInterval = 500 * time.Millisecond
	// slowRoundsLimit ends the rounds early if the own host does not show the queue. It may then be slow to answer.
	slowRoundsLimit = 12 * time.Second

	// restAfterMove spaces the moves of a queue, because each move counts towards the delivery limit of its messages.
	restAfterMove = time.Minute
)

// Watch moves one queue to another host when its node is cut off. It does not depend on a session, because on such a
// node a session can neither start nor drain.
type Watch struct {
	Queue   string
	Broker  *broker.Broker // has the queue's connection
	Cluster *Cluster
	Log     *slog.Logger

	// Deliveries returns a number that changes whenever the queue gets a delivery.
	Deliveries func() uint64
	// MustStay reports whether a move would do harm now.
	MustStay func() bool

	unanswered *broker.Connection // a count over this connection has timed out, and may still occupy a channel
}

// Run watches the queue's connection until drainCtx ends.
func (w *Watch) Run(_, drainCtx context.Context) {
	defer w.Cluster.disconnect() // the watches of all queues end together

	for {
		deliveries := w.Deliveries()
		if err := backoff.Sleep(drainCtx, checkInterval); err != nil {
			return
		}

		conn := w.Broker.LatestConnection()
		mayMove := func() bool { return w.Deliveries() == deliveries && !w.MustStay() }
		if conn == nil || !mayMove() {
			continue
		}

		cutOff := w.compareHosts(drainCtx, conn)
		if !cutOff || !mayMove() { // the comparison takes some seconds
			continue
		}

		w.Log.Warn("the broker's node is cut off from the queue: moving to another host",
			"host", broker.HostOf(conn), "affected_queue", w.Queue,
			"hint", "run rabbitmq-diagnostics cluster_status, and check the network between the nodes")
		w.leaveHostOf(conn)
		_ = backoff.Sleep(drainCtx, restAfterMove) // if this is interrupted, so is the next sleep
	}
}

// AddStatus adds nothing, because the queue's consumer reports its connection.
func (w *Watch) AddStatus(*status.Queue) {}

// leaveHostOf demotes the host of conn, and closes the queue's connection to that host. The queue may have replaced
// conn during the comparison.
func (w *Watch) leaveHostOf(conn *broker.Connection) {
	latest := w.Broker.LatestConnection()
	if broker.HostOf(latest) == broker.HostOf(conn) {
		w.Broker.LeaveHost(latest)
	} else {
		w.Broker.LeaveHost(conn)
	}
}

// compareHosts reports whether the host of conn is cut off from the queue, while other hosts reach it.
func (w *Watch) compareHosts(ctx context.Context, conn *broker.Connection) (cutOff bool) {
	otherHosts := slices.DeleteFunc(w.Broker.Hosts(), func(host string) bool { return host == broker.HostOf(conn) })
	began := time.Now()

	first, ok := w.askHosts(ctx, conn, otherHosts)
	if !ok || !first.upholdsSuspicion(first) {
		return false
	}
	answeringHosts := slices.Sorted(maps.Keys(first.others))

	for range rounds - 1 {
		if err := backoff.Sleep(ctx, roundInterval); err != nil {
			return false
		}

		next, ok := w.askHosts(ctx, conn, answeringHosts)
		if !ok || !next.upholdsSuspicion(first) {
			return false
		}

		if next.blamesOwnHost(first) {
			cutOff = true
		}
		if !next.own.showsQueue() && time.Since(began) > slowRoundsLimit {
			break
		}
	}

	return cutOff
}

// askHosts counts the queue on the host of conn, and then on otherHosts. It stops once half of otherHosts agree with
// the own host, because the rest cannot outvote them. ok is false if the own host could not be asked.
func (w *Watch) askHosts(ctx context.Context, conn *broker.Connection, otherHosts []string) (result round, ok bool) {
	own, ok := w.askOwnHost(ctx, conn)
	if !ok {
		return round{}, false
	}

	result = round{own: own, others: map[string]counts{}}
	agreeing := 0

	for _, address := range otherHosts {
		other, answered := w.Cluster.count(ctx, address, w.Queue)
		if !answered {
			continue
		}

		result.others[address] = other
		if other == own {
			agreeing++
		}
		if 2*agreeing >= len(otherHosts) {
			break
		}
	}

	return result, true
}

// askOwnHost counts the queue over its own connection. If that is closed or does not answer, it asks the same host over
// another connection: a large body on a slow network delays the answer too. ok is false if the host could not be asked.
func (w *Watch) askOwnHost(ctx context.Context, conn *broker.Connection) (own counts, ok bool) {
	if !conn.IsClosed() && conn != w.unanswered {
		own, err := countOn(ctx, conn, w.Queue)
		if !errors.Is(err, errNoAnswer) {
			return own, err == nil
		}
		w.unanswered = conn
	}

	return w.Cluster.count(ctx, broker.HostOf(conn), w.Queue)
}
