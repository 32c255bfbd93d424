package lostconsumer

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/broker/wire"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/status"
)

const (
	// countTimeout is how long the broker has to count the queue.
	countTimeout = 5 * time.Second

	// silenceLag is how much later than this process a cluster may notice that a node has fallen silent. Erlang takes up
	// to 75 seconds with the default net_ticktime, of which the heartbeat has taken 30.
	silenceLag = 45 * time.Second
)

// Tracker follows the lost consumer of one source queue. Problem is safe for concurrent use, and the other methods
// belong to the goroutine that opens the queue's sessions.
type Tracker struct {
	Cfg    *config.Queue
	Log    *slog.Logger
	Keeper *keepalive.Keeper
	Guard  *policy.Guard
	Member *replicas.Member
	State  *flow.Dependency // of the queue's consumer

	loss    *loss                  // nil unless the latest session has lost its connection, and no other has begun
	problem atomic.Pointer[string] // nil unless the broker seems to keep the lost consumer's messages
}

// loss describes a session that has ended with its connection.
type loss struct {
	host         string
	announced    bool          // the broker has closed the connection, as when it stops cleanly
	hadDelivery  bool          // so it was no standby
	hadUnsettled bool          // so the queue cannot be both empty and without a consumer
	keptFor      time.Duration // how long the broker may keep the deliveries
	hadNoOrder   bool          // the queue has one node, and another consumer shared its messages already

	countedSince time.Time // when the broker first counted a consumer afterwards; zero until then
	outlasted    bool      // the broker still counted one after longestWait
}

// NoteEnd notes that a session has ended with err, after this many deliveries.
func (t *Tracker) NoteEnd(ended *session.Session, deliveries uint64, err error) {
	if ended.Consumer.IsConnected() {
		return
	}

	// A policy that is set later does not change the broker's running timer, so the timeout is read now.
	keptFor := t.Guard.Verdict().DisconnectedTimeout()
	if wire.IsSilence(err) {
		keptFor += silenceLag
	}

	reply, isReply := errors.AsType[*broker.AMQPError](err)
	t.loss = &loss{
		host:         ended.Consumer.Address(),
		announced:    isReply && reply.Server,
		hadDelivery:  deliveries > 0,
		hadUnsettled: ended.Unsettled() > 0,
		keptFor:      keptFor,
		hadNoOrder:   t.hasOneNode() && t.Guard.HasLivingCompany(),
	}
}

// hasOneNode reports whether the queue is known to live on one node. That does not rule out a lost consumer, which may
// have been connected to another node.
func (t *Tracker) hasOneNode() bool {
	return t.Keeper.Facts().Type == broker.TypeClassic || len(t.Guard.SourceMembers().Members) == 1
}

// Problem says until when the broker keeps the lost consumer's messages, or returns "".
func (t *Tracker) Problem() string {
	if problem := t.problem.Load(); problem != nil {
		return *problem
	}
	return ""
}

// show sets and returns the Problem.
func (t *Tracker) show(until time.Time) string {
	problem := "the broker seems to keep the messages of this replica's lost consumer, at most until " +
		status.Clock(until) + "; from RabbitMQ 4.3 on, the policy key consumer-disconnected-timeout shortens the wait for a lost node"

	t.problem.Store(&problem)
	return problem
}

func (t *Tracker) hide() { t.problem.Store(nil) }

// otherReplicaConsumes reports whether the store lists another replica with a consumer on the queue. A
// predecessor that was killed stays listed for a while, and does not count.
func (t *Tracker) otherReplicaConsumes() bool {
	states := t.Member.ContemporaryStates() // none if the store does not answer
	return slices.Contains(states, replicas.Consuming) || slices.Contains(states, replicas.Braked)
}

// count counts the queue over conn. A count that fails shows nothing, like that of a queue without a leader.
func (t *Tracker) count(ctx context.Context, conn *broker.Connection) (ready, consumers int, err error) {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()

	return broker.CountQueueContext(ctx, conn, t.Cfg.Name)
}

// isUnanswered reports whether a count has failed for want of a leader or of time, so that a later one may succeed.
func isUnanswered(countErr error) bool {
	return broker.IsQueueDown(countErr) || errors.Is(countErr, context.DeadlineExceeded)
}
