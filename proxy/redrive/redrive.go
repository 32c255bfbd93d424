package redrive

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/deadletters/reader"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/republish"
)

// Redrive is one run over a dead-letter queue.
type Redrive struct {
	Report Report

	options Options
	syntax  answer.Syntax
	queue   config.Queue
	out     *Output
	bodies  bodiesByID // of a deletion: filled by a dry run, and otherwise by the survey
}

// Prepare returns a redrive that is ready to run, or a UsageError.
func Prepare(q config.Queue, o *Options, syntax answer.Syntax) (*Redrive, error) {
	if err := o.Validate(syntax); err != nil {
		return nil, err
	}
	q, err := reader.Locate(q, o.From, syntax)
	if err != nil {
		return nil, err
	}
	return newRun(q, *o, syntax), nil
}

func newRun(q config.Queue, o Options, syntax answer.Syntax) *Redrive {
	return &Redrive{options: o, syntax: syntax, queue: q, bodies: bodiesByID{}, Report: newReport(q.Name, q.DeadLetterQueue, o)}
}

// Run redrives over its own connections and completes r.Report. When ctx ends, publishes in flight get a short time to finish.
func (r *Redrive) Run(ctx context.Context, cfg *config.Config, out *Output) error {
	r.out = out
	if !r.options.Delete {
		r.Report.Warning = policy.ReturnWarning(ctx, cfg, &r.queue)
		out.printWarning(r.Report.Warning)
	}

	var err error
	if r.options.Delete && !r.options.DryRun {
		err = r.survey(ctx, cfg)
	}
	pass := r.newPass()
	if err == nil {
		err = cmp.Or(pass.Run(ctx, cfg), r.bodies.needChoice(r.syntax))
		r.Report.copyCounts(pass.Counts)
	}
	if r.Report.Held = pass.OtherReader; err == nil && !pass.LimitReached() { // the whole queue was searched
		r.Report.IDsNotFound = r.Report.pendingIDs
	}
	if n := len(r.Report.IDsNotFound); n > 0 {
		err = answer.NotFoundError{Text: fmt.Sprintf("%d of the IDs were not found in %s", n, r.queue.DeadLetterQueue)}
	}
	r.Report.Error = answer.ErrText(err)
	return err
}

func (r *Redrive) newPass() *reader.Pass {
	o := &r.options
	pass := &reader.Pass{Plan: reader.Plan{
		Queue: r.queue, NeedsQueue: true, ReadOnly: o.DryRun, Limit: o.Limit, Rate: o.Rate,
		Short:   len(o.IDs) > 0 && reader.IsShort(len(o.IDs), o.Rate),
		Selects: r.selects, Visit: r.visit, Done: r.count, Alarm: r.out.printAlarm,
	}}
	pass.Progress = func(elapsed time.Duration) {
		r.Report.copyCounts(pass.Counts)
		r.out.printProgress(&r.Report, elapsed)
	}
	return pass
}

func (r *Redrive) selects(l republish.DeadLetter) bool {
	return r.options.selects(l) && (!r.options.Delete || r.options.DryRun || r.bodies.has(l))
}

func (r *Redrive) visit(l republish.DeadLetter) (reader.Step, error) {
	switch {
	case r.options.DryRun:
		if r.options.Delete {
			r.bodies.add(l)
		}
		r.count(l)
		return reader.Keep(), r.out.printLetter(l)
	case r.options.Delete:
		return reader.Remove(), nil
	}
	return reader.PutBack(l), nil
}

func (r *Redrive) count(l republish.DeadLetter) { r.Report.count(l, r.queue.Dedup.Retention) }
