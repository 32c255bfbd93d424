package redrive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/republish"
)

// redriveGrace is how long the publish under way may take after a signal to stop.
const redriveGrace = 5 * time.Second

// DefaultRate is how many letters go back a second when nobody says otherwise.
const DefaultRate = 100

// Options are the command's flags.
type Options struct {
	From    string
	Reasons listFlag
	IDs     listFlag
	Limit   int
	Rate    float64
	DryRun  bool
	Delete  bool
	Json    bool
}

// listFlag is a flag with a comma-separated list; given again it adds to it. A comma within an entry is written \,.
type listFlag []string

func (l *listFlag) String() string { return strings.Join(*l, ",") }

// Set implements flag.Value.
func (l *listFlag) Set(text string) error {
	const escaped = "\x00" // no argument of a program can hold it
	for part := range strings.SplitSeq(strings.ReplaceAll(text, `\,`, escaped), ",") {
		if part == "" {
			return errors.New("an entry of the list is empty")
		}
		*l = append(*l, strings.ReplaceAll(part, escaped, ","))
	}
	return nil
}

func (o *Options) Validate(say answer.Syntax) error {
	for _, reason := range o.Reasons {
		if !slices.Contains(republish.RedriveReasons(), reason) {
			return answer.UsageError{fmt.Sprintf("%sreason: there is no reason %q: %s", say.Prefix, reason, strings.Join(republish.RedriveReasons(), ", "))}
		}
	}
	if o.Delete && len(o.IDs) == 0 {
		return answer.UsageError{say.Prefix + "delete: name the letters with " + say.Prefix + "id, for they are gone then"}
	}
	if o.Limit < 0 {
		return answer.UsageError{fmt.Sprintf("%slimit: %d is less than 0", say.Prefix, o.Limit)}
	}
	if o.Rate < 0 || math.IsNaN(o.Rate) || math.IsInf(o.Rate, 0) || o.Rate > 0 && o.Rate < slowestRate {
		return answer.UsageError{fmt.Sprintf("%srate: %v is out of range: at least %v letters a second, or 0", say.Prefix, o.Rate, slowestRate)}
	}
	return nil
}

// slowestRate is one letter in five minutes: the broker closes a channel whose letter waits for longer than half an hour.
const slowestRate = 1.0 / 300

// Prepare makes sure that what is asked for makes sense. Its errors are for the person who asked.
func Prepare(q config.Queue, o *Options, say answer.Syntax) (*Redrive, error) {
	if err := o.Validate(say); err != nil {
		return nil, err
	}
	if o.From != "" {
		q.DeadLetterQueue = o.From
	}
	switch q.DeadLetterQueue {
	case "":
		return nil, answer.UsageError{"with DEADLETTER_MODE=reject only the broker knows where dead letters go: name that queue with " + say.Prefix + "from"}
	case q.Name:
		return nil, answer.UsageError{fmt.Sprintf("%sfrom: %q is the queue to put letters back to", say.Prefix, q.Name)}
	}
	r := &Redrive{
		selection: selection{Queue: q.Name, reasons: o.Reasons, ids: o.IDs},
		DeadQueue: q.DeadLetterQueue, identify: republish.Identifier(q.Dedup), retention: q.Dedup.Retention,
		limit: o.Limit, rate: o.Rate, dry: o.DryRun, delete: o.Delete,
		Report: newRedriveReport(q.Name, q.DeadLetterQueue, o.DryRun),
	}
	r.Report.delete = o.Delete
	return r, nil
}

// Execute runs r and completes its report. The end of ctx ends it in good order, that of hard at once.
func (r *Redrive) Execute(ctx, hard context.Context, cfg *config.Config, o *Options, out *Output) error {
	r.list, r.progress = out.letter, out.progress
	err := r.connectAndRun(ctx, hard, cfg, out)
	if err == nil && (o.Limit == 0 || r.started < o.Limit) { // it has looked everywhere
		r.Report.IDsNotFound = r.Report.missing(o.IDs)
	}
	if len(r.Report.IDsNotFound) > 0 {
		err = answer.NotFoundError{fmt.Sprintf("%d of the IDs were not found in %s", len(r.Report.IDsNotFound), r.DeadQueue)}
	}
	if err != nil {
		r.Report.Error = err.Error()
	}
	return err
}

// graceAfter returns a context that ends redriveGrace after soft. The caller calls end.
func GraceAfter(soft context.Context) (hard context.Context, end func()) {
	hard, cancel := context.WithCancelCause(context.WithoutCancel(soft))
	watched := make(chan struct{})
	unwatch := context.AfterFunc(soft, func() {
		defer close(watched)
		select {
		case <-time.After(redriveGrace):
			cancel(errInterrupted)
		case <-hard.Done():
		}
	})
	return hard, func() {
		cancel(nil)
		if !unwatch() {
			<-watched
		}
	}
}

// connectAndRun runs r on connections of its own.
func (r *Redrive) connectAndRun(ctx, hard context.Context, cfg *config.Config, out *Output) error {
	b := broker.New(cfg)
	b.Grants = b.Grants.Redriving(r.DeadQueue) // a command that grants less would take it away
	shelf, ready, err := b.OpenSource(ctx, r.DeadQueue)
	if err != nil {
		return missingQueue(err, r.DeadQueue, "it is declared with the first dead letter; if letters go elsewhere, set DEADLETTER_QUEUE")
	}
	// A broker that does not answer must not keep an interrupted command from ending.
	stop := context.AfterFunc(hard, shelf.Abort)
	// A quorum queue without a leader says 0, but fails to hand one out.
	r.total, r.Report.Letters, r.shelf = max(ready, 1), ready, shelf
	p := publish.New(b)
	p.Alarm = out.alarm
	r.press = p
	if err = missingQueue(broker.CheckQueue(shelf.Conn, r.Queue, broker.AccessWrite), r.Queue, "create it first, nothing was put back"); err == nil {
		err = missingQueue(r.run(ctx, hard), r.Queue, "it was deleted meanwhile; the letters that are left stay where they are")
	}
	closed := shelf.Close(hard, r.unacked)
	stop()
	p.Close()
	switch {
	case err == nil && closed != nil:
		return fmt.Errorf("the last acknowledgements may not have reached the broker, and their letters are in both queues then; run it again: %w", closed)
	case err != nil && !errors.Is(err, errInterrupted):
		return fmt.Errorf("stopped, nothing is lost, and it can be run again: %w", err)
	}
	return err
}

// missingQueue replaces the broker's words for a queue that does not exist: what it has to say to a program that waits
// for the queue does not fit here.
func missingQueue(err error, queue, remedy string) error {
	var e *broker.AMQPError
	if errors.As(err, &e) && e.Code == broker.NotFound {
		return fmt.Errorf("the queue %s does not exist: %s", queue, remedy)
	}
	return err
}

// Output is what a redrive prints: letters and the summary on out, progress and trouble on notes.
type Output struct {
	Out   io.Writer
	Notes io.Writer
	Json  bool
	Began time.Time

	mu     sync.Mutex // alarms come from a goroutine of the publisher's
	headed bool
}

func (o *Output) letter(l republish.DeadLetter) {
	line := lineOf(l)
	if o.Json {
		_ = answer.PrintJSONLine(o.Out, struct {
			Letter letterLine `json:"letter"`
		}{line})
		return
	}
	if !o.headed {
		o.headed = true
		_, _ = fmt.Fprintln(o.Out, letterColumns)
	}
	_, _ = fmt.Fprintln(o.Out, line)
}

func (o *Output) progress(r Report) {
	rate := float64(r.PutBack) / time.Since(o.Began).Seconds()
	o.note("%s: %d of %d looked at, %d put back, %d left, %.0f a second", r.Queue, r.LookedAt, r.Letters, r.PutBack, r.Letters-r.LookedAt, rate)
}

// alarm says that the broker blocks publishers, and that it no longer does.
func (o *Output) alarm(err error) {
	if err != nil {
		o.note("waiting: %v", err)
	} else {
		o.note("the broker takes publishes again")
	}
}

func (o *Output) note(format string, args ...any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, _ = fmt.Fprintf(o.Notes, format+"\n", args...)
}

func (o *Output) Summary(r *Report) error {
	if o.Json {
		return answer.PrintJSONLine(o.Out, Answer{Summary: r})
	}
	r.write(o.Out)
	return nil
}
