package policy

import (
	"context"
	"maps"
	"slices"
	"sync"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
)

// A retried message returns with the source queue's name as its routing key. If the broker dead-letters it later, an
// exchange that is bound by the publishers' keys drops it. So a replica binds DEADLETTER_QUEUE to that exchange, by the
// source queue's name. That takes no message from another queue, because the exchange has no destination for the key.

// RetryGap is an exchange that drops the dead letters of retried messages.
type RetryGap struct {
	Binding config.Binding // closes the gap, if DEADLETTER_QUEUE gets it

	obstacle remedy.Text // why the topology rules that binding out, as a clause; "" if it does not
}

// MayBind reports whether there is a gap, and the topology allows its binding. g may be nil.
func (g *RetryGap) MayBind() bool { return g != nil && g.obstacle == "" }

// Attempt is how far a replica gets with closing a RetryGap. The zero value means that none tries.
type Attempt struct {
	Expected       bool  // the binding is about to be made, or the next reading will show it
	BesideStranger bool  // another program consumes the queue, and the binding would divert its failures
	Failure        error // why the binding could not be made
}

// findRetryGap returns the gap behind the source queue, or nil. Reject mode has no queue to bind.
func (v *Verdict) findRetryGap(cfg *config.Queue) *RetryGap {
	target, isCertain := v.DeadLetterTarget()
	if !v.reading.Knows(cfg.Name) || !isCertain || target.HasKey || cfg.DeadLetterMode == config.DeadLetterByReject {
		return nil
	}

	route := v.reading.routeOf(v.sources[0], cfg.Name)
	if route.arrives != No || route.gap == nil {
		return nil
	}

	// An exchange that routes nothing drops the publishers' keys too, so the binding would mend little and hide the cause.
	gap := route.gap
	if gap.key != cfg.Name || gap.exchange == defaultExchange || gap.routesNothing() {
		return nil
	}

	wanted := config.Binding{Exchange: gap.exchange, Key: cfg.Name}
	return &RetryGap{Binding: wanted, obstacle: v.reading.obstacleTo(wanted, v.sources[0], cfg.DeadLetterQueue)}
}

// obstacleTo returns why a dead-letter queue must not get the binding, or "".
func (r *Reading) obstacleTo(wanted config.Binding, source queueRules, deadLetterQueue string) remedy.Text {
	incoming := r.bindingsTo[source.Name]
	target, _ := source.deadLetterTarget()
	reachable := r.exchangesBehind(wanted.Exchange, target.Exchange)
	feedsSource := func(b binding) bool { return slices.Contains(reachable, b.Source) }
	hasWantedKey := func(b binding) bool {
		ignoresKeys := r.exchanges[b.Source].Type == typeFanout // clients bind it by the queue's name, for lack of a key
		return b.Source != defaultExchange && b.Key == wanted.Key && !ignoresKeys
	}
	returns := func(key string) bool { return r.routeOf(source, key).returns }
	whenBound := r.withBinding(wanted, deadLetterQueue).routeOf(source, source.Name)

	switch {
	case incoming == nil:
		return "the management API does not show the queue's bindings"
	case slices.ContainsFunc(incoming, feedsSource), slices.ContainsFunc(r.likelyKeys(source), returns):
		return remedy.Prose("the exchange also leads to " + source.Name)
	case slices.ContainsFunc(incoming, hasWantedKey): // other subscribers to that key may share the exchange
		return "publishers use that key too, so it could collect the dead letters of other queues"
	case r.mayHaveLengthLimit(deadLetterQueue, source.version):
		return "that queue has a length limit, so they could displace its dead letters"
	case r.exchanges[wanted.Exchange].Type == typeTopic && hasWildcard(wanted.Key):
		return "the exchange would take the queue's name as a wildcard"
	case whenBound.arrives != Yes || whenBound.returns:
		return "that queue would not keep them"
	}
	return ""
}

// mayHaveLengthLimit reports whether any rules that may be in force on a queue limit its length.
func (r *Reading) mayHaveLengthLimit(queue string, version int) bool {
	possible, _ := r.rulesOf(Declared{Name: queue}, version)
	return slices.ContainsFunc(possible, func(rules queueRules) bool { return len(rules.lengthLimits()) > 0 })
}

// exchangesBehind returns these exchanges, and all that their known bindings lead to, by any key.
func (r *Reading) exchangesBehind(exchanges ...string) []string {
	for i := 0; i < len(exchanges); i++ {
		for _, b := range r.bindingsFrom[exchanges[i]] {
			if b.DestinationType == "exchange" {
				exchanges = appendUnique(exchanges, b.Destination)
			}
		}
	}
	return exchanges
}

// withBinding returns a copy of the reading in which a queue has one more binding.
func (r *Reading) withBinding(added config.Binding, queue string) *Reading {
	toQueue := binding{Source: added.Exchange, Key: added.Key, Destination: queue, DestinationType: "queue"}

	changed := *r
	changed.bindingsFrom = maps.Clone(r.bindingsFrom)
	changed.bindingsFrom[added.Exchange] = slices.Concat(r.bindingsFrom[added.Exchange], []binding{toQueue})
	return &changed
}

// expectedReading returns the reading by which dangers are found. A gap that is about to close is no danger, although
// the routes and limits count it as open until a reading shows the binding.
func (v *Verdict) expectedReading(attempt Attempt) *Reading {
	if attempt.Expected && v.RetryGap.MayBind() {
		return v.reading.withBinding(v.RetryGap.Binding, v.queue.DeadLetterQueue)
	}
	return v.reading
}

// gapCanLose reports whether a dead letter can reach the gap in a way that dangerFinder.reliesOnExchange leaves out.
func (v *Verdict) gapCanLose(attempt Attempt) bool {
	source := v.sources[0]
	_, isLimited := source.deliveryLimit()
	hasChosenLimit := isLimited && len(source.numberSources(keyDeliveryLimit)) > 0

	return v.RetryGap != nil && (attempt.BesideStranger || hasChosenLimit)
}

// explainOpenGap adds to the gap's danger why no replica closes it.
func (v *Verdict) explainOpenGap(attempt Attempt) {
	danger := v.DroppedRetries()
	if danger == nil || v.RetryGap == nil {
		return
	}

	var why remedy.Text
	switch {
	case !v.RetryGap.MayBind():
		why = v.RetryGap.obstacle
	case attempt.BesideStranger:
		why = "it waits until the queue has no consumer but its replicas"
	case attempt.Failure != nil:
		why = remedy.OfError(attempt.Failure)
	default:
		return
	}
	danger.Remedy += remedy.Sprintf(". rabbitonce would bind %s for such messages, but %s", v.queue.DeadLetterQueue, why)
}

// DroppedRetries returns the danger that an exchange drops the dead letters of retried messages, or nil.
func (v *Verdict) DroppedRetries() *Danger {
	if i := slices.IndexFunc(v.Dangers, func(d Danger) bool { return d.dropsRetries }); i >= 0 {
		return &v.Dangers[i]
	}
	return nil
}

// NeededGrants returns [broker.NeededGrants], and the permissions for each binding that closes a gap. version is the
// broker's VersionNumber. r may be nil.
func (r *Reading) NeededGrants(cfg *config.Config, version int) broker.Grants {
	grants := broker.NeededGrants(cfg)
	for _, queue := range cfg.Queues {
		if gap := Judge(r, &queue, Broker{Version: version}).RetryGap; gap.MayBind() {
			grants = grants.Binding(queue.DeadLetterQueue, gap.Binding.Exchange)
		}
	}
	return grants
}

// NeededGrants is [Reading.NeededGrants] for the latest reading.
func (g *Guard) NeededGrants(cfg *config.Config) broker.Grants {
	verdict := g.Verdict()
	return verdict.reading.NeededGrants(cfg, verdict.sources[0].version)
}

// CloseGapsWith sets the loop that closes gaps. The Reader starts it with the first gap, so that a sound queue costs no
// goroutine. Call it before Reader.Run.
func (g *Guard) CloseGapsWith(run func(context.Context)) {
	g.closeGaps = run
	g.broker.Attempt = Attempt{Expected: true}
}

// startClosingGaps starts that loop for each guard that has its first gap.
func (r *Reader) startClosingGaps(ctx context.Context, running *sync.WaitGroup) {
	for _, guard := range r.guards {
		if run := guard.closeGaps; run != nil && guard.Verdict().RetryGap != nil {
			guard.closeGaps = nil
			running.Go(func() { run(ctx) })
		}
	}
}

// AwaitRetryGap waits until the verdict has a gap, and returns it.
func (g *Guard) AwaitRetryGap(ctx context.Context) (gap *RetryGap, err error) {
	err = g.await(ctx, func() bool {
		gap = g.Verdict().RetryGap
		return gap != nil
	})
	return gap, err
}

// LearnAttempt updates the verdict with how far this replica has got with closing the gap.
func (g *Guard) LearnAttempt(attempt Attempt) {
	g.update(func() { g.broker.Attempt = attempt })
}

// ReadSoon asks for a new reading before the interval is over. It does not block.
func (g *Guard) ReadSoon() {
	select {
	case g.readSoon <- struct{}{}:
	default:
	}
}
