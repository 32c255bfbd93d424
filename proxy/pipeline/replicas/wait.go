package replicas

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/wait"
)

// jobsPollInterval spares the store during a wait that can last for hours.
const jobsPollInterval = 2 * time.Second

var errPauseChanged = errors.New("the pause may no longer hold")

// waiter waits until no replica has work in the service.
type waiter struct {
	operator *Operator
	opts     PauseOptions
	stored   reading   // the memos right after the pause was written
	began    time.Time // by the local clock, after that write
}

func newWaiter(operator *Operator, stored reading, opts PauseOptions) *waiter {
	return &waiter{
		operator: operator,
		opts:     opts,
		stored:   stored,
		began:    time.Now(),
	}
}

// run waits, and then makes sure that no other consumer continues. The report may be set despite an error.
func (w *waiter) run(ctx context.Context) (*Report, error) {
	if err := w.awaitReplicas(ctx); err != nil {
		return nil, err
	}

	// A row that confirms the pause may still count a consumer that is closing, which would hide one that does not obey.
	if err := wait.Sleep(ctx, rowLag); err != nil {
		return nil, err
	}

	report, err := w.operator.list(ctx, w.obeys, 0)
	if err != nil {
		return nil, err
	}

	// The rows proved nothing if the pause changed, or the store lost data, while they were read.
	if _, _, err := w.readUnchanged(ctx); err != nil {
		return report, err
	}

	switch {
	case report.OtherConsumers == nil:
		return report, errors.New("consumers that do not obey it cannot be ruled out. Repeat the command when the broker answers")
	case *report.OtherConsumers > 0:
		return report, remedy.Errorf("%s\nThen repeat this command", disobeyingText(*report.OtherConsumers))
	}

	report.Drained = true
	return report, nil
}

// awaitReplicas polls until nothing remains to wait for. It outlasts an outage of the store.
func (w *waiter) awaitReplicas(ctx context.Context) error {
	if w.opts.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, w.opts.Timeout, fmt.Errorf("--timeout of %v is over", w.opts.Timeout))
		defer cancel()
	}

	interval := pollInterval
	if w.operator.queue.Forward.LongWork() {
		interval = jobsPollInterval
	}

	waitingFor := "the store"
	for {
		remaining, err := w.remaining(ctx)
		if errors.Is(err, errPauseChanged) {
			return err
		}
		if err != nil {
			remaining = []string{err.Error()}
		}
		if len(remaining) == 0 {
			return nil
		}

		latest := strings.Join(remaining, "\n  ")
		if latest != waitingFor && ctx.Err() == nil { // a poll that timed out would hide the real cause
			waitingFor = latest
			if w.opts.Waiting != nil {
				w.opts.Waiting(remaining)
			}
		}

		if err := wait.Sleep(ctx, interval); err != nil {
			return fmt.Errorf("%w. Still waiting for:\n  %s", context.Cause(ctx), waitingFor)
		}
	}
}

// remaining returns a line for each reason why the service may still have work.
func (w *waiter) remaining(ctx context.Context) ([]string, error) {
	waited := time.Since(w.began) // taken first, so that it also holds for what is read below

	found, lastLoss, err := w.readUnchanged(ctx)
	if err != nil {
		return nil, err
	}

	var remaining []string
	longestTimeout := w.operator.queue.Forward.Timeout
	for _, row := range found.rows {
		longestTimeout = max(longestTimeout, row.timeout)

		if work := w.workOf(row, found.now, waited); work != "" {
			remaining = append(remaining, workLine(row, work))
		}
	}

	// After a loss of data, a replica can rely on its lost row for the rest of that row's life. A new members memo
	// may be the only sign of such a loss.
	oldestRowWrite := w.stored.now.Add(-rowLease - longestTimeout)
	rowsMayBeMissing := found.members.created.After(oldestRowWrite) || lastLoss.After(oldestRowWrite)
	if limit := readLease + longestTimeout; rowsMayBeMissing && waited < limit {
		remaining = append(remaining,
			fmt.Sprintf("replicas that may be missing from the list, which is new or was lost (%v in all)", limit))
	}
	if len(remaining) > 0 {
		return remaining, nil
	}

	return w.recordedJobs(ctx, found.rows) // last, because it takes over a hundred reads for each replica
}

// readUnchanged reads the memos, and when the store last lost data. It fails with errPauseChanged unless the pause has
// held without interruption.
func (w *waiter) readUnchanged(ctx context.Context) (found reading, lastLoss time.Time, err error) {
	const unreadable = "the store cannot be read: %w"
	o := w.operator

	marker, err := o.store.ReadMarker(ctx, o.queue.Dedup.Prefix)
	if err != nil {
		return reading{}, time.Time{}, fmt.Errorf(unreadable, err)
	}
	found, err = o.registry.readAll(ctx)
	if err != nil {
		return reading{}, time.Time{}, fmt.Errorf(unreadable, err)
	}

	membersRecreated := !found.members.created.Equal(w.stored.members.created)
	pauseRolledBack := found.pause.generation < w.stored.pause.generation

	switch {
	case membersRecreated || pauseRolledBack || marker.Lost.After(w.stored.now):
		err = fmt.Errorf("%w: the store lost data during the wait. Repeat the command", errPauseChanged)
	case found.pauseText != w.stored.pauseText:
		err = remedy.Errorf("%w: another pause or resume has replaced it. See %s",
			errPauseChanged, remedy.Command("replicas", []string{o.queue.Name}))
	case !found.pause.holdsAt(found.now):
		err = fmt.Errorf("%w: --for ran out during the wait. Repeat the command with a longer time", errPauseChanged)
	}
	return found, marker.Lost, err
}

// workOf describes the requests or jobs that a replica may still have in the service, as far as its row shows them. It
// returns "" if there are none.
func (w *waiter) workOf(r row, now time.Time, waited time.Duration) string {
	if requests := w.requestsOf(r, now, waited); requests != "" {
		return requests
	}

	// Unlike the records, this count includes the silent jobs that lookups have found running.
	if r.isLive(now) && r.activity.Jobs > 0 {
		return jobsText(r.activity.Jobs)
	}
	return ""
}

// recordedJobs returns a line for each replica that has running jobs according to their records. Jobs outlive their
// replica, so its row cannot show that they have ended.
func (w *waiter) recordedJobs(ctx context.Context, rows []row) ([]string, error) {
	var lines []string
	counted := map[string]bool{} // by name, because a restarted replica has several rows

	for _, r := range rows {
		mayHaveJobs := w.operator.queue.Forward.LongWork() || r.activity.Jobs > 0
		if !mayHaveJobs || counted[r.name] {
			continue
		}
		counted[r.name] = true

		running, err := w.operator.countJobs(ctx, w.operator.store, w.operator.queue, r.name)
		if err != nil {
			return nil, fmt.Errorf("the jobs cannot be read from the store: %w", err)
		}
		if running > 0 {
			lines = append(lines, workLine(r, jobsText(running)))
		}
	}
	return lines, nil
}

func jobsText(running int) string { return fmt.Sprintf("%d job(s) running", running) }

// workLine names the replica that has some work.
func workLine(r row, work string) string { return output.Escape(r.name+" on "+r.host) + ": " + work }

// requestsOf describes why a request of a replica may still run or start. It returns "" if none can.
func (w *waiter) requestsOf(r row, now time.Time, waited time.Duration) string {
	// Even a silent replica starts no request later than readLease after the pause, unless it works without the store.
	limit := readLease + r.timeout
	if r.timeout == 0 { // the row is unreadable
		limit += w.operator.queue.Forward.Timeout
	}
	if waited >= limit && !r.storeOptional {
		return ""
	}

	mayStartRequests := !w.obeys(r) && r.activity.State != stopped
	switch {
	case mayStartRequests && r.storeOptional:
		return "has not confirmed the pause, and works without the store"
	case mayStartRequests:
		return fmt.Sprintf("has not confirmed the pause (at most %v in all)", limit)
	case r.inFlight > 0:
		return fmt.Sprintf("%d request(s) in flight", r.inFlight)
	case r.activity.State == Pausing:
		return "is settling its messages"
	case now.Before(r.busyUntil):
		return "a request without an answer may run until its FORWARD_TIMEOUT"
	}
	return ""
}

// obeys reports whether a replica has confirmed the pause that this command stored.
func (w *waiter) obeys(r row) bool { return r.generation == w.stored.pause.generation }
