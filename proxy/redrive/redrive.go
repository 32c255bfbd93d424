package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
)

// interruptGrace is how long publishes in flight may take after an interruption.
const interruptGrace = 5 * time.Second

var errInterrupted = errors.New("interrupted: nothing is lost, run it again for the rest")

// Redrive is one run over a dead-letter queue.
type Redrive struct {
	Report Report

	options   Options
	syntax    answer.Syntax
	queue     config.Queue
	source    source
	publisher publisher
	out       *Output

	counters
	start    time.Time
	toMove   letterList
	held     heldLetters
	bodies   bodiesByID         // of a deletion: filled by a dry run, and otherwise by the survey
	results  chan publishResult // has room for all publishes in flight
	next     time.Time          // when the rate allows the next publish
	progress <-chan time.Time
}

// counters track the dead letters of a run.
type counters struct {
	selected int // dead letters that count towards the limit
	inFlight int // publishes without a result
	unacked  int
	skipped  int // in a row
	kept     int // held or moved

	stuck    int   // compressed ones that could not be put back
	whyStuck error // of the last of them
}

// source is the dead-letter queue. Deliveries that are not acknowledged return to it after the run.
type source interface {
	Take() (d *broker.Delivery, ok bool, err error) // ok is false if none is ready
	ReadAhead(n int) error
	TakeAhead() (*broker.Delivery, error) // nil when all that was read ahead is taken
	Ack(tag uint64) error
	CanClose() bool // false if an ack could be lost before the next Take
}

// publisher returns once the broker has confirmed the message. It is safe for concurrent use.
type publisher interface {
	Publish(ctx context.Context, to broker.Destination, m broker.Publishing) error
	PublishAll(ctx context.Context, queue string, batch []broker.Publishing) error
}

// Prepare returns a redrive that is ready to run, or a UsageError.
func Prepare(q config.Queue, o *Options, syntax answer.Syntax) (*Redrive, error) {
	if err := o.Validate(syntax); err != nil {
		return nil, err
	}
	switch q.DeadLetterQueue = cmp.Or(o.From, q.DeadLetterQueue); q.DeadLetterQueue {
	case "":
		return nil, answer.Usagef("with DEADLETTER_MODE=reject, the broker routes the dead letters: name their queue with %sfrom", syntax.Prefix)
	case q.Name:
		return nil, answer.Usagef("%sfrom: %q is the destination of the redrive", syntax.Prefix, q.Name)
	}
	return newRun(q, *o, syntax), nil
}

func newRun(q config.Queue, o Options, syntax answer.Syntax) *Redrive {
	return &Redrive{options: o, syntax: syntax, queue: q, bodies: bodiesByID{}, Report: newReport(q.Name, q.DeadLetterQueue, o)}
}

// Run redrives over its own connections and completes r.Report. When ctx ends, publishes in flight get a short time to finish.
func (r *Redrive) Run(ctx context.Context, cfg *config.Config, out *Output) error {
	r.out = out
	var err error
	if r.options.Delete && !r.options.DryRun {
		err = r.survey(ctx, cfg)
	}
	if err == nil {
		err = cmp.Or(r.connectAndTransfer(ctx, cfg), r.bodies.needChoice(r.syntax))
	}
	if err == nil && !r.limitReached() { // the whole queue was searched
		r.Report.IDsNotFound = r.Report.pendingIDs
	}
	if n := len(r.Report.IDsNotFound); n > 0 {
		err = answer.NotFoundError{Text: fmt.Sprintf("%d of the IDs were not found in %s", n, r.queue.DeadLetterQueue)}
	}
	r.Report.Error = answer.ErrText(err)
	return err
}

func (r *Redrive) connectAndTransfer(ctx context.Context, cfg *config.Config) error {
	abortCtx, release := withGrace(ctx)
	defer release()
	from, to := r.queue.DeadLetterQueue, r.queue.Name
	b := broker.New(cfg)
	// so that a suggested set_permissions command does not revoke this access
	b.Grants = func() broker.Grants { return broker.NeededGrants(cfg).Redriving(from) }
	src, ready, err := b.OpenSource(ctx, from)
	if err != nil {
		return explainMissing(err, from, "it is declared with the first dead letter. If dead letters go elsewhere, set DEADLETTER_QUEUE")
	}
	p := publish.New(b)
	p.Alarm = r.out.printAlarm
	defer p.Close()
	stop := context.AfterFunc(abortCtx, src.Abort) // an unresponsive broker must not block an interrupted command
	defer stop()
	r.Report.Letters, r.source, r.publisher = ready, src, p
	if err = explainMissing(broker.CheckQueue(src.Conn, to, broker.AccessWrite), to, "create it first, nothing was put back"); err == nil {
		err = explainMissing(r.transfer(ctx, abortCtx), to, "it was deleted during the run. The remaining dead letters stay")
	}
	switch closeErr := src.Close(abortCtx, r.unacked); {
	case err == nil && closeErr != nil:
		return fmt.Errorf("the last acknowledgements may be lost, which leaves messages in both queues; run it again: %w", closeErr)
	case err != nil && !errors.Is(err, errInterrupted):
		return fmt.Errorf("stopped, nothing is lost, and it can be run again: %w", err)
	}
	return err
}

// withGrace returns a context that ends interruptGrace after ctx, or on release.
func withGrace(ctx context.Context) (abortCtx context.Context, release func()) {
	abortCtx, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		_ = backoff.Sleep(abortCtx, interruptGrace)
		abort(errInterrupted)
	})
	return abortCtx, func() { stop(); abort(nil) }
}

// explainMissing replaces the error for a missing queue, whose usual remedy is meant for a consumer.
func explainMissing(err error, queue, remedy string) error {
	if broker.HasCode(err, broker.NotFound) {
		return fmt.Errorf("the queue %s does not exist: %s", queue, remedy)
	}
	return err
}
