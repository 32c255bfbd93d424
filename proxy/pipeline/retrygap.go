package pipeline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/binding"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/wait"
)

// quietGapPause is the time between two attempts while an open gap causes no warning. The broker logs each refusal.
const quietGapPause = 10 * time.Minute

// gapCloser binds the dead-letter queue to an exchange that drops retried messages: see policy.RetryGap. It never unbinds,
// because it cannot tell its binding from one that the team has made.
type gapCloser struct{ *wiring }

// run closes each gap that a reading shows, until drainCtx ends.
func (c gapCloser) run(drainCtx context.Context) {
	backoff := wait.Backoff{First: 5 * time.Second, Last: time.Minute}

	for {
		gap, err := c.guard.AwaitRetryGap(drainCtx)
		if err != nil {
			return
		}

		attempt := c.attempt(drainCtx, gap)
		if drainCtx.Err() != nil {
			return
		}
		c.guard.LearnAttempt(attempt)

		pause := backoff.Next()
		if !attempt.Expected && c.guard.Verdict().DroppedRetries() == nil {
			pause = quietGapPause
		}
		if wait.Sleep(drainCtx, pause) != nil {
			return
		}
	}
}

// attempt binds if nothing rules that out. It looks for another program in any case, because beside one the gap loses more.
func (c gapCloser) attempt(ctx context.Context, gap *policy.RetryGap) policy.Attempt {
	hasStranger, err := c.hasStranger(ctx)
	if err != nil || hasStranger || !gap.MayBind() {
		return policy.Attempt{BesideStranger: hasStranger, Failure: err}
	}

	if err := c.bind(ctx, gap.Binding); err != nil {
		return policy.Attempt{Failure: c.guard.NeededGrants(c.shared.Cfg).Advise(fmt.Errorf("that fails: %w", err))}
	}

	c.log.Info("the dead-letter queue is bound, to keep retried messages that the broker dead-letters",
		"dead_letter_queue", c.cfg.DeadLetterQueue, "exchange", gap.Binding.Exchange, "routing_key", gap.Binding.Key)
	c.guard.ReadSoon()
	return policy.Attempt{Expected: true}
}

// hasStranger reports whether the queue has a consumer that is no replica.
func (c gapCloser) hasStranger(ctx context.Context) (bool, error) {
	report, err := replicas.NewOperator(c.shared.Cfg, c.cfg, c.shared.Store, nil).ListWithStandbys(ctx)
	if err != nil {
		return false, err
	}
	if report.OtherConsumers == nil {
		return false, errors.New("the queue's consumers cannot be counted")
	}
	return *report.OtherConsumers > 0, nil
}

func (c gapCloser) bind(ctx context.Context, wanted config.Binding) error {
	return binding.Once(ctx, broker.New(c.shared.Cfg), broker.DeadLetterQueue(c.cfg.DeadLetterQueue), wanted)
}
