package keepalive

import (
	"context"
	"math/rand/v2"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/policy"
)

const (
	// refreshInterval is for an expiry that is long, or set by a policy that is unchecked.
	refreshInterval = 5 * time.Minute
	redialInterval  = 5 * time.Second
	refreshTimeout  = 30 * time.Second
	// deliveryTimeout ends the wait for messages that have expired or were taken since they were counted.
	deliveryTimeout = 2 * time.Second
)

// refresher restarts the expiry time of each queue that can expire and has no consumer (https://www.rabbitmq.com/docs/ttl#queue-ttl).
// A passive declaration does that for a classic queue. A quorum queue needs a consumer, and gets one only where that adds no
// counted return to a message.
// On RabbitMQ 4.0 to 4.2 with a delivery limit there is no such way, so a queue with messages is left to expire, with a warning.
// That is the smaller risk: an expiry is rare, and a delivery limit is the default.
type refresher struct {
	keeper   *Keeper
	last     time.Time
	interval time.Duration
	facts    map[string]*Facts // of the source and dead-letter queue
	ready    map[string]int
}

func newRefresher(k *Keeper) *refresher {
	r := &refresher{keeper: k, last: time.Now(), interval: refreshInterval, ready: map[string]int{}}
	r.facts = map[string]*Facts{k.opts.Queue.Name: {}, k.opts.Queue.DeadLetterQueue: {}}
	if k.Shares() { // each refresh opens a connection, so many queues must not be due together
		r.last = r.last.Add(-rand.N(refreshInterval / 2))
	}
	return r
}

func (r *refresher) refreshIfDue(ctx context.Context) {
	limits := r.keeper.opts.Guard.Verdict().Limits
	before, needed := r.interval, false
	r.interval = refreshInterval
	for _, l := range limits {
		r.interval, needed = min(r.interval, l.Expires/3), needed || l.CanExpire()
	}
	if !needed || time.Since(r.last) < r.interval && r.interval >= before { // an expiry that is news may have run for long
		return
	}
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	r.last = time.Now()
	conn, err := r.keeper.Dial(ctx, broker.ForKeepAlive)
	if err != nil { // the queue's consumer reports that
		r.last = r.last.Add(min(0, redialInterval-r.interval))
		return
	}
	defer broker.Disconnect(conn)
	defer context.AfterFunc(ctx, func() { broker.Disconnect(conn) })()
	for queue, l := range limits {
		if l.CanExpire() {
			r.refresh(ctx, conn, queue)
		}
	}
}

func (r *refresher) refresh(ctx context.Context, conn *broker.Connection, queue string) {
	k, prefetch := r.keeper, 1
	if queue == k.opts.Queue.Name && k.opts.Queue.Ordering.Enabled() {
		prefetch = k.opts.Queue.Prefetch // fewer would return behind the others that have been returned before
		select {
		case k.turn <- struct{}{}: // a session that started meanwhile would overtake them
			defer k.turn.Release()
		case <-time.After(deliveryTimeout): // Consume is waiting for memory
		case <-ctx.Done():
		}
	}
	ready, consumers, err := broker.CountQueue(conn, queue, broker.AccessRead)
	if broker.EndReasonOf(err) == broker.EndQueueMissing {
		if r.ready[queue] > 0 && queue != k.opts.Queue.Name {
			k.noteVanished(queue)
		}
		delete(r.ready, queue)
	}
	if err != nil {
		return
	}
	if r.ready[queue] = ready; consumers == 0 && r.isQuorum(conn, queue) {
		way := k.opts.Guard.Verdict().Limits[queue].Refresh(broker.VersionNumber(broker.ServerVersion(conn)))
		if way != policy.RefreshIfEmpty || ready == 0 {
			touch(conn, queue, way, min(ready, prefetch), prefetch)
		}
	}
}

// isQuorum reads the declaration each time: a consumer would delete a queue that has been declared again as auto-delete.
func (r *refresher) isQuorum(conn *broker.Connection, queue string) bool {
	known, read := r.facts[queue]
	if !read { // a wait queue, which nobody else declares
		return true
	}
	facts, err := readFacts(conn, queue, known)
	if err == nil {
		r.facts[queue] = facts
		r.keeper.opts.Guard.Learn(facts.declared(queue), facts.Version)
	}
	return err == nil && facts.Type == broker.TypeQuorum
}

// touch consumes for a moment. It nacks what it has received before it closes the channel, which would count in every version.
func touch(conn *broker.Connection, queue string, way policy.Refresh, expected, prefetch int) {
	arguments := broker.Table{}
	if way == policy.RefreshWithoutCredit { // parse_credit_args in rabbit_quorum_queue.erl, up to RabbitMQ 3.13
		arguments["x-credit"], expected = broker.Table{"credit": int64(0), "drain": false}, 0
	}
	ch, deliveries, err := subscribe(conn, queue, prefetch, arguments)
	if err != nil {
		return
	}
	defer func() { _ = ch.Close() }()
	var last uint64
	for timeout := time.After(deliveryTimeout); expected > 0; expected-- {
		select {
		case d := <-deliveries:
			last = max(last, d.DeliveryTag)
		case <-timeout:
			expected = 0
		}
	}
	if ch.Cancel(consumerTag, false) != nil {
		return
	}
	for d := range deliveries {
		last = d.DeliveryTag
	}
	if last > 0 {
		_ = ch.Nack(last, true, true) // one command, which the channel passes to the queue ahead of its own end
	}
}
