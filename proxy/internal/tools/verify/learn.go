package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/internal/tools/verify/testdb"
)

const (
	// settleTime is how long the work tables must stay unchanged before a message counts as finished.
	settleTime = 200 * time.Millisecond
	// answerTime is how long a disturbed request may take, beyond a multiple of the usual time.
	answerTime = 15 * time.Second
)

// learnEffect sends three messages. The first may also create rows that later ones only update, so the effect is what
// the other two change equally.
func (r *run) learnEffect(ctx context.Context) error {
	if err := r.sendFirstSample(ctx); err != nil {
		return err
	}
	r.latency = 0 // the first request has warmed the service up

	m, err := r.newMessage(ctx)
	if err != nil {
		return err
	}
	second, err := r.sendSample(ctx, m)
	if err != nil {
		return err
	}

	// The third message differs in what a handler may store beside the work: the second, the attempt, the process.
	if err := backoff.Sleep(ctx, time.Second-settleTime); err != nil {
		return err
	}
	m, err = r.newMessage(ctx)
	if err != nil {
		return err
	}
	third, err := r.sendSample(ctx, m.redelivery())
	if err != nil {
		return err
	}

	if r.touchesWork(second) && !r.touchesWork(third) {
		return r.explainSkippedRedelivery(ctx, second)
	}
	return r.adoptEffect(ctx, second, third, m.key)
}

func (r *run) touchesWork(changes testdb.Reading) bool {
	return slices.ContainsFunc(changes.Tables(), r.isWork)
}

// sendFirstSample stops the run after one message if that does not reach the work tables.
func (r *run) sendFirstSample(ctx context.Context) error {
	m, err := r.newMessage(ctx)
	if err != nil {
		return err
	}
	changes, err := r.sendSample(ctx, m)

	switch {
	case err != nil:
		return err
	case len(changes) == 0:
		return fmt.Errorf("the first message got %s, but changed nothing in this database: check that the service "+
			"uses it and commits, and that --url reaches the handler. Put {n} into the IDs of --body, and use --setup "+
			"if the work needs a row", r.service.describe(m.result))
	case !r.touchesWork(changes):
		return fmt.Errorf("the first message changed %s, but no table of --work: correct --work, put {n} into the "+
			"IDs of --body, or use --setup if the work needs a row", tableList(changes.Tables()))
	}
	return nil
}

// explainSkippedRedelivery goes on after the third sample has had no effect. If a plain message has one, the handler
// takes every redelivery for a duplicate.
func (r *run) explainSkippedRedelivery(ctx context.Context, second testdb.Reading) error {
	m, err := r.newMessage(ctx)
	if err != nil {
		return err
	}
	m.toSecond = true

	fourth, err := r.sendSample(ctx, m)
	if err != nil {
		return err
	}
	if r.service.hasSecond() && !r.touchesWork(fourth) {
		return errors.New("messages to --second-url change no table of --work: let both processes use this database")
	}
	if err := r.adoptEffect(ctx, second, fourth, m.key); err != nil {
		return err
	}

	r.report.addFinding("effect", flaw(skipsRedeliveries,
		"sent a new message as a second attempt, as if the first had not reached the handler",
		"it counted as a success, but no table of --work changed"))
	return nil
}

// sendSample sends an undisturbed message, and returns all that it has changed.
func (r *run) sendSample(ctx context.Context, m *message) (testdb.Reading, error) {
	before, err := r.db.Survey(ctx, r.work, r.others)
	if err != nil {
		return nil, err
	}
	workBefore, err := r.db.Survey(ctx, r.work, nil)
	if err != nil {
		return nil, err
	}

	began := time.Now()
	r.service.send(ctx, m)
	r.latency = max(r.latency, time.Since(began))
	if !m.succeeded() {
		return nil, r.sampleError(m)
	}

	if err := r.awaitWork(ctx, workBefore); err != nil {
		return nil, err
	}
	after, err := r.db.Survey(ctx, r.work, r.others)
	return after.Since(before), err
}

func (r *run) sampleError(m *message) error {
	remedy := "see the service's log, and correct --body or --url. The handler may also need --queue, --header, " +
		"--setup, or a token or Host in FORWARD_HEADERS"

	switch {
	case m.result.Status/100 == 2 && m.result.Err == nil:
		remedy = "let the handler answer a status of FORWARD_STATUS_DONE, and check that --url reaches it"
	case forward.FastCGIHint(m.result.Err) != "":
		remedy = forward.FastCGIHint(m.result.Err)
	case r.messages > 1:
		remedy = "the first one succeeded, so put {n} into each value of --body that must be unique, " +
			"or see the service's log"
	}
	return fmt.Errorf("a sample message got %s, which is no success: %s", r.service.describe(m.result), remedy)
}

// awaitWork waits until the work tables have changed and come to rest, and notes how long after the answer that was.
func (r *run) awaitWork(ctx context.Context, previous testdb.Reading) error {
	answered := time.Now()
	var changed time.Time

	_, err := poll(ctx, r.service.patience(), func() (bool, error) {
		now := time.Now()
		current, err := r.db.Survey(ctx, r.work, nil)
		if err != nil {
			return false, err
		}

		if len(current.Since(previous)) > 0 {
			previous, changed = current, now
			r.lag = max(r.lag, now.Sub(answered))
		}
		return !changed.IsZero() && now.Sub(changed) > settleTime, nil
	})
	return err
}

// adoptEffect takes the changes of two messages, and the key of one.
func (r *run) adoptEffect(ctx context.Context, first, second testdb.Reading, key string) error {
	r.service.timeout = answerTime + 10*r.latency

	r.effect = commonEffect(first, second)
	if len(r.effect.in(r.work...)) == 0 {
		return errors.New("two messages did not change the tables of --work equally, so verify cannot count the " +
			"work: put {n} into the IDs of --body and not into its amounts. If the work only overwrites a row, " +
			"give each message its own with --setup")
	}

	for _, table := range second.Tables() {
		if !slices.Contains(first.Tables(), table) {
			continue
		}
		r.written = append(r.written, table)

		holdsKey, err := r.db.Contains(ctx, table, key)
		if err != nil {
			return fmt.Errorf("read %s: %w", table, err)
		}
		if holdsKey {
			r.keyTables = append(r.keyTables, table)
		}
	}

	r.reportEffect()
	return nil
}

func (r *run) reportEffect() {
	r.report.addLine(levelInfo, "effect", "one message changes "+r.effect.in(r.work...).String())
	if len(r.keyTables) > 0 {
		r.report.addLine(levelInfo, "effect", "its key is stored in "+tableList(r.keyTables))
	}

	for _, table := range r.work {
		if len(r.effect.in(table)) == 0 {
			r.report.addLine(levelOpen, "effect", fmt.Sprintf("%s is not tested, because messages do not change it "+
				"by a steady amount: choose a --body or --setup with which they do, or take it out of --work", table))
		}
	}
}
