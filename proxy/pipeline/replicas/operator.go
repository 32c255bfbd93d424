package replicas

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/wait"
)

// Operator carries out the commands for all replicas of one queue.
type Operator struct {
	cfg       *config.Config
	queue     *config.Queue
	store     *dedup.Store
	registry  registry
	countJobs JobCounter
}

// JobCounter counts the running jobs of the replica with this name.
type JobCounter func(ctx context.Context, store *dedup.Store, queue *config.Queue, replica string) (int, error)

// NewOperator returns an Operator. It does not connect. Only a pause that waits needs countJobs.
func NewOperator(cfg *config.Config, queue *config.Queue, store *dedup.Store, countJobs JobCounter) *Operator {
	return &Operator{
		cfg:       cfg,
		queue:     queue,
		store:     store,
		registry:  newRegistry(store, queue),
		countJobs: countJobs,
	}
}

// Report is the result of a command.
type Report struct {
	Queue    string           `json:"queue"`
	Pause    *status.Pause    `json:"pause"` // nil unless all replicas are paused
	Replicas []status.Replica `json:"replicas"`
	// OtherConsumers counts the broker's consumers that belong to none of Replicas. It is nil if they were not counted.
	OtherConsumers *int          `json:"other_consumers"`
	Drained        bool          `json:"drained,omitempty"` // --wait has succeeded
	Notes          []remedy.Text `json:"notes,omitempty"`

	Ready *int      `json:"-"` // messages in the queue; nil if they were not counted
	Now   time.Time `json:"-"` // by the store's clock
}

func (o *Operator) newReport(found reading) *Report {
	return &Report{
		Queue:    o.queue.Name,
		Pause:    found.pause.statusAt(found.now),
		Replicas: found.replicas(),
		Now:      found.now,
	}
}

// Running counts the replicas that have neither stopped nor fallen silent.
func (r *Report) Running() int {
	running := 0
	for _, replica := range r.Replicas {
		if state := State(replica.State); state != stopped && state != silent {
			running++
		}
	}
	return running
}

// PauseOptions are the flags of the pause command.
type PauseOptions struct {
	Reason  string
	For     time.Duration // 0: until the queue is resumed
	Force   bool
	Wait    bool
	Timeout time.Duration // of the wait; 0 for no limit

	Progress func(line remedy.Text) // gets the notes that cannot wait for the report; may be nil
	Waiting  func(reasons []string) // is told whenever the wait is waiting for something else; may be nil
}

// Pause pauses all replicas. An error says whether the pause is stored. The report may be set despite an error.
func (o *Operator) Pause(ctx context.Context, opts PauseOptions) (*Report, error) {
	risks := o.readRisks(ctx)
	if len(risks.losses) > 0 && !opts.Force {
		return nil, fmt.Errorf("nothing was changed, because a pause can lose messages:\n  %s\nAdd --force to pause anyway",
			strings.Join(risks.losses, "\n  "))
	}

	others := 0
	if opts.Wait && opts.Progress != nil {
		others = o.countOthersEarly(ctx)
	}

	stored, err := o.write(ctx, func(found reading) pause { return nextPause(found, opts) })
	if err != nil {
		return nil, err
	}

	if others > 0 { // the operator can stop them during the wait
		opts.Progress("the pause is stored, but " + disobeyingText(others))
	}

	var report *Report
	if opts.Wait {
		report, err = newWaiter(o, stored, opts).run(ctx)
	} else {
		report, err = o.List(ctx)
	}

	if report == nil && opts.Progress != nil { // the pause stays, and so do its risks
		for _, note := range slices.Concat(risks.losses, risks.cautions) {
			opts.Progress(remedy.Prose(note))
		}
	}
	if report != nil {
		clocks := []string{clocksNote(o.queue, stored.pause.since)}
		for _, note := range slices.Concat(risks.losses, risks.cautions, clocks, continuingNotes(o.cfg, o.queue)) {
			report.Notes = append(report.Notes, remedy.Prose(note))
		}
	}
	if err != nil && !errors.Is(err, errPauseChanged) {
		return report, fmt.Errorf("the pause is stored, but %w", err)
	}
	return report, err
}

// countOthersEarly counts the unregistered consumers before a pause, because the rows of replicas that are pausing can
// hide them. It returns 0 after a failure: the count after the wait decides.
func (o *Operator) countOthersEarly(ctx context.Context) int {
	ctx, cancel := context.WithTimeout(ctx, rowLag+time.Second)
	defer cancel()

	report, err := o.List(ctx)
	if err != nil || report.OtherConsumers == nil {
		return 0
	}
	return *report.OtherConsumers
}

// nextPause returns the pause that a command asks for. A repeated command keeps the start of the running pause.
func nextPause(found reading, opts PauseOptions) pause {
	next := pause{paused: true, since: found.now, reason: opts.Reason}
	if found.pause.holdsAt(found.now) {
		next.since = found.pause.since
	}
	if opts.For > 0 {
		next.until = found.now.Add(opts.For)
	}
	return next
}

// Resume ends the pause of all replicas. It writes even if the store shows no pause, because the store may have lost
// a pause that the replicas still know.
func (o *Operator) Resume(ctx context.Context) error {
	notPaused := func(reading) pause { return pause{} }
	_, err := o.write(ctx, notPaused)
	return err
}

// AwaitResumed waits briefly until the replicas have followed the end of the pause, and lists them.
func (o *Operator) AwaitResumed(ctx context.Context) (*Report, error) {
	began := time.Now()
	for {
		found, err := o.registry.readAll(ctx)
		if err != nil {
			return nil, fmt.Errorf("the queue is resumed, but its replicas cannot be listed: %w", err)
		}

		if !found.hasLaggingRow() || time.Since(began) >= rowLag || wait.Sleep(ctx, pollInterval) != nil {
			report := o.newReport(found)
			report.Notes = o.resumeNotes(found)
			return report, nil
		}
	}
}

// hasLaggingRow reports whether a running replica has not confirmed the latest pause or resume.
func (r reading) hasLaggingRow() bool {
	return slices.ContainsFunc(r.liveRows(), func(live row) bool { return live.generation < r.pause.generation })
}

// resumeNotes says whether the replicas have resumed, and that the command does not end the brake's pause.
func (o *Operator) resumeNotes(found reading) (notes []remedy.Text) {
	isPaused := func(r row) bool { return r.activity.State == Paused || r.activity.State == Pausing }

	switch {
	case found.hasLaggingRow():
		notes = append(notes, "replicas that this pause has stopped resume within a few seconds, unless they have a pause of their own")
	case slices.ContainsFunc(found.liveRows(), isPaused):
		notes = append(notes, "a replica that is still paused has a pause of its own. To end that, run this beside it: "+
			remedy.Command("resume", []string{o.queue.Name}))
	default:
		notes = append(notes, "every running replica has seen that the pause is over")
	}

	isBraked := func(r row) bool { return r.activity.State == Braked }
	if slices.ContainsFunc(found.liveRows(), isBraked) {
		notes = append(notes, "the brake is on, and this command does not end its pause. After a repair, run: "+
			RetryNowCommand(o.queue.Name))
	}
	return notes
}

// write stores the result of change under a new generation. It returns the state of the memos after the write.
func (o *Operator) write(ctx context.Context, change func(reading) pause) (reading, error) {
	const unchanged = "nothing was changed, because the store failed: %w"

	for {
		found, err := o.registry.read(ctx)
		if err != nil {
			return reading{}, fmt.Errorf(unchanged, err)
		}

		// A wait notices a loss of data by the members memo, so that memo must exist even without replicas.
		const noRow = 0
		found.members, err = o.registry.raiseMembers(ctx, found, noRow)
		if err != nil {
			return reading{}, fmt.Errorf(unchanged, err)
		}

		// With the time as generation, this command also outranks commands that the store has lost.
		next := change(found)
		next.generation = max(found.now.UnixMilli(), found.pause.generation+1)

		current, err := o.registry.memos.Replicated().CompareAndSwap(ctx, pauseMemo, found.pauseText, next.text(), longestLife)
		if err != nil {
			return reading{}, fmt.Errorf("the change may or may not be stored, so repeat the command: %w", err)
		}
		if current == next.text() {
			found.pause = next
			found.pauseText = current
			return found, nil
		}
	}
}
