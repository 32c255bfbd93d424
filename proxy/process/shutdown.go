package process

import (
	"context"
	"slices"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/wait"
)

// How the process ends:
//
//  1. Optionally, preStop hooks drain (prestop.go). That pauses the queues, but does not end the process.
//  2. SIGTERM or SIGINT (package command), or POST /quit, ends the context of Run, which calls shutdown. A second
//     signal is ignored.
//  3. Drain: /readyz fails, consumers stop, deliveries that are not in flight are requeued, and requests in flight
//     finish. Jobs are not waited for: they can report to the next process. Probes of the services and readings of
//     policies end. If Redis is away, the drain waits a while for it (pipeline/replicas/senders.go).
//     pipeline/delivery/interrupted.go has the details for one delivery.
//  4. Abort: shortly before SHUTDOWN_GRACE is over, the remaining requests are cut off and their outcome is recorded as
//     unknown.
//  5. The connections of the queues, the dead-letter publisher and the tables close, and the last spans are exported.
//     The broker requeues what is still unacknowledged.
//  6. The service can still publish for PUBLISH_LINGER. Then the outbox publishes the rows that are due, the last
//     replies end, and the store stops.
//  7. Package admin closes the listeners, each after its open requests or a second. SIDECAR_ADDR is last, and a publish
//     there has its PUBLISH_TIMEOUT, within SHUTDOWN_GRACE. The exit code is 0.

// backgroundExitTimeout limits the last wait for background goroutines, because the store may not be answering.
const backgroundExitTimeout = 200 * time.Millisecond

// tasks holds the goroutines of Run and the functions that stop them.
type tasks struct {
	work       sync.WaitGroup // the goroutines that process messages
	background sync.WaitGroup // all others

	drain context.CancelCauseFunc // stops taking new work
	abort context.CancelCauseFunc // cuts off the work in flight
	exit  context.CancelCauseFunc // stops everything else
}

// shutdownBudget divides SHUTDOWN_GRACE among the steps of a shutdown.
type shutdownBudget struct {
	drain time.Duration // for requests in flight to finish
	abort time.Duration // for aborted requests to record their outcome
	close time.Duration // for connections to close

	lingerDeadline time.Time // the latest end of PUBLISH_LINGER
	finishDeadline time.Time // for the components' finish functions
}

// newShutdownBudget gives most of the grace period to the drain, and keeps a reserve at its end for the later steps.
func newShutdownBudget(began time.Time, grace time.Duration) shutdownBudget {
	reserve := min(message.ShutdownReserve, grace/3)

	return shutdownBudget{
		drain:          grace - reserve,
		abort:          reserve / 2,
		close:          reserve / 3,
		lingerDeadline: began.Add(grace - reserve/2),
		finishDeadline: began.Add(grace - reserve/4),
	}
}

// start starts the components. Their contexts are nested, and shutdown ends them from the inside: drain, abort, exit.
func (p *Process) start() *tasks {
	exitCtx, exit := context.WithCancelCause(context.Background())
	abortCtx, abort := context.WithCancelCause(exitCtx)
	drainCtx, drain := context.WithCancelCause(abortCtx)
	running := &tasks{drain: drain, abort: abort, exit: exit}

	for _, component := range p.components {
		if component.start != nil {
			component.start()
		}

		if component.untilExit != nil {
			running.background.Go(func() { component.untilExit(exitCtx) })
		}
		if component.untilDrain != nil {
			running.background.Go(func() { component.untilDrain(drainCtx) })
		}
		if component.work != nil {
			running.work.Go(func() { component.work(abortCtx, drainCtx) })
		}
	}
	return running
}

// shutdown stops the components within SHUTDOWN_GRACE: first consuming, then publishing, then the background tasks.
func (p *Process) shutdown(running *tasks) {
	p.draining.Store(true)
	p.Log.Info("draining", "grace", p.Cfg.ShutdownGrace.String())

	began := time.Now()
	budget := newShutdownBudget(began, p.Cfg.ShutdownGrace)

	p.stopWork(running, budget)
	p.closeConnections(budget.close)

	if p.Outbound != nil { // the service may still publish for a while
		linger := min(p.Cfg.Publish.Linger, time.Until(budget.lingerDeadline))
		time.Sleep(linger)
	}
	p.finishComponents(budget.finishDeadline)
	p.Log.Info("stopped", "took", time.Since(began).Round(time.Millisecond).String())

	running.exit(nil)
	waitAtMost(&running.background, backgroundExitTimeout)
}

// stopWork drains the queues, and aborts the requests that are still in flight when the drain's time is up.
func (p *Process) stopWork(running *tasks, budget shutdownBudget) {
	running.drain(message.ErrDraining)
	drained := waitAtMost(&running.work, budget.drain)
	if drained {
		running.abort(message.ErrGraceOver) // no request is left, but other goroutines may use the abort context
		return
	}

	hasRequests := func(q *pipeline.Queue) bool { return len(q.Requests().List()) > 0 }
	if slices.ContainsFunc(p.Queues, hasRequests) { // the drain may also have waited for the store or the broker
		p.Log.Warn("SHUTDOWN_GRACE is almost over: requests in flight are cut off; their outcome is unknown")
	}
	running.abort(message.ErrGraceOver)

	// If the store is silent, successes must still be acked, so they may wait for only a part of the time that is left.
	dedup.ShortenTimeouts(p.Store, budget.abort*4/5)

	stopped := waitAtMost(&running.work, budget.abort)
	if !stopped {
		p.Log.Warn("exiting with work unfinished: unacknowledged deliveries go back to their queues")
	}
}

// closeConnections closes all components in parallel, and abandons those that take longer than limit.
func (p *Process) closeConnections(limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()

	var closing sync.WaitGroup
	for _, component := range p.components {
		if component.close != nil {
			closing.Go(func() { component.close(ctx) })
		}
	}
	waitAtMost(&closing, limit)
}

// finishComponents lets one component after another do its last work before the deadline.
func (p *Process) finishComponents(deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()

	for _, component := range p.components {
		if component.finish != nil {
			component.finish(ctx)
		}
	}
}

// waitAtMost waits for the group, and reports whether it finished within limit.
func waitAtMost(group *sync.WaitGroup, limit time.Duration) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		group.Wait()
	}()

	return wait.AtMost(limit, done)
}
