package deadletters

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
)

// DefaultRate returns how many dead letters to put back into a queue per second, unless the operator chooses. It leaves
// half of FORWARD_RATE to live messages.
func DefaultRate(queue config.Queue) float64 {
	if queue.Forward.Rate == 0 { // unlimited
		return reader.DefaultRate
	}

	messageRate := queue.Forward.Rate * float64(max(queue.Forward.Batch, 1)) // FORWARD_RATE counts requests
	return max(min(messageRate/2, reader.DefaultRate), reader.MinRate)
}

// DefaultRate returns the default rate of q's source queue.
func (q *Queue) DefaultRate() float64 { return DefaultRate(q.settings) }

// RetryGuard returns what a retry leaves out under the queue's policy.
func (q *Queue) RetryGuard() letter.Guard {
	policy := q.settings.Forward.OnUnknown

	guard := letter.Guard{Conflicts: true, Ordered: q.settings.Ordering.Enabled()}

	// A search cannot see a request that still runs. Under the other policies, a replica asks before it sends an unknown
	// outcome again, or the service skips repeats.
	guard.UnknownOutcomes = policy == forward.UnknownDeadLetter || q.Searches()
	if !q.Searches() { // with a search, a dead letter follows the deadline of its request
		guard.MinAge = q.settings.Forward.Timeout
	}
	if policy == forward.UnknownDeadLetter || policy == forward.UnknownLookup {
		guard.MaxAge = q.settings.Dedup.Retention
	}
	return guard
}

// Searches reports whether a replica searches for the work of an unknown outcome before it sends the retry.
func (q *Queue) Searches() bool { return q.settings.Forward.Searches() }

// AllAwaitRetry reports whether the unknown outcomes need no look into the service: a search has found the work of none, and
// their retry searches again.
func (q *Queue) AllAwaitRetry(unknown Tally) bool {
	return q.Searches() && unknown.Undecided > 0 && unknown.NotFound == unknown.Undecided
}

// ForRetry returns selector without the dead letters whose work may be done, unless it asks for them: see letter.Guard.
// It fails if only the store can tell which those are, and cannot be read.
func (q *Queue) ForRetry(ctx context.Context, selector letter.Selector) (letter.Selector, error) {
	guard := q.RetryGuard()
	selector.Guard = &guard
	if guard.MaxAge == 0 || selector.Names != nil {
		return selector, nil
	}

	records := q.openRecords()
	defer records.close()

	// These selections vouch for their dead letters, so the loss only adds to what the operator is told.
	if !selector.Since.IsZero() || len(selector.IDs) > 0 || selector.List != nil {
		guard.StoreLoss, _ = records.lastLoss(ctx, successTimeout) //nolint:errcheck // such a retry works without the store
		return selector, nil
	}

	loss, err := records.lastLoss(ctx, storeTimeout)
	if err != nil {
		return selector, fmt.Errorf("nothing was retried, because the store cannot tell whether it has lost records: %w. "+
			"After a loss, a retry can repeat the work of a resend. Try again when the store answers, "+
			"or select with %ssince and a time after any loss", err, q.syntax.Prefix)
	}

	guard.StoreLoss = loss
	return selector, nil
}

// Retry puts the dead letters with these names back into their queue. rate is as in Redrive.
func (q *Queue) Retry(ctx context.Context, names letter.Names, rate float64, onProgress ProgressFunc) (Result, error) {
	result, err := q.retryNames(ctx, names, rate, onProgress)
	result.Notes = append(result.Notes, result.Cautions.Notes(q.settings.Name, q.cfg.EnvFile)...)
	return result, err
}

// RetryMissing is Retry after VerdictNone. It does not note that the service may have done the work.
func (q *Queue) RetryMissing(ctx context.Context, names letter.Names, rate float64, onProgress ProgressFunc) (Result, error) {
	result, err := q.retryNames(ctx, names, rate, onProgress)
	result.Cautions.UnknownOutcome = 0
	result.Cautions.RecordsExpired = 0
	result.Notes = append(result.Notes, result.Cautions.Notes(q.settings.Name, q.cfg.EnvFile)...)
	return result, err
}

func (q *Queue) retryNames(ctx context.Context, names letter.Names, rate float64, onProgress ProgressFunc) (Result, error) {
	if err := reader.CheckRate(rate, q.syntax); err != nil || len(names) == 0 {
		return Result{}, err
	}

	result, err := q.Redrive(ctx, Redrive{Selector: letter.Selector{Names: names}, Rate: rate}, onProgress)
	return q.requireAll(names, result, err)
}

// Redrive says which dead letters to put back, and how.
type Redrive struct {
	Selector letter.Selector
	Limit    int     // 0 is unlimited
	Rate     float64 // per second; 0 is unlimited and does not keep the order

	// Preview, if not nil, makes it a dry run. It gets each dead letter that would leave its queue.
	Preview func(republish.DeadLetter) error
	// Warn, if not nil, is told in advance if putting messages back may cost others.
	Warn func(string)
}

// Redrive puts the selected dead letters back into their queue, apart from those that ForRetry leaves out. Every
// interface sends dead letters back through it.
//
// Where it can, it selects while it reads, so that its memory does not grow with the queue. Only among dead letters that
// are selected by name does it recognise equal copies, of which it sends one.
func (q *Queue) Redrive(ctx context.Context, redrive Redrive, onProgress ProgressFunc) (Result, error) {
	began := time.Now()
	selector, err := q.ForRetry(ctx, redrive.Selector)
	if err != nil {
		return Result{}, err
	}

	// Only the whole queue shows which unknown outcomes share an ID, and whether any dead letter is left out.
	mayBreakOrder := selector.Guard.Ordered && selector.Names == nil
	var survey Scan
	if selector.Guard.AsksForUnknownOutcomes(selector) || mayBreakOrder {
		selected, scan, err := q.Select(ctx, selector, onProgress)
		if err != nil {
			return Result{Scan: scan}, err
		}

		survey = scan
		selector = letter.Selector{Names: selected.Names, IDs: selector.IDs} // a twin may not meet the other conditions
	}

	var sent Selection
	retry := action{
		name:           "retry",
		selector:       selector,
		limit:          redrive.Limit,
		rate:           redrive.Rate,
		publishes:      true,
		sawOtherReader: survey.Held,
		preview:        redrive.Preview,
		warn:           redrive.Warn,
		decide: func(dead republish.DeadLetter) (reader.Step, error) {
			isCopy := selector.Names != nil && !sent.add(dead)
			if isCopy {
				return reader.Remove(), nil
			}
			return reader.PutBack(dead), nil
		},
	}

	result, err := q.apply(ctx, retry, onProgress)
	result.LeftOut = append(result.LeftOut, survey.LeftOut...)
	result.Unsearched += survey.Unsearched
	return result, q.AdviseRerun(redrive.Selector, began, result, err)
}

// AdviseRerun adds advice to the error of a retry that has stopped halfway. What it has sent may be back with an unknown
// outcome, which the same selection would send again, unseen.
func (q *Queue) AdviseRerun(selector letter.Selector, began time.Time, result Result, err error) error {
	mayHaveSent := result.Changed > 0 || len(result.Unconfirmed) > 0
	selectsNewUnknown := q.RetryGuard().AsksForUnknownOutcomes(selector) && selector.Until.IsZero()
	if err == nil || !mayHaveSent || !selectsNewUnknown {
		return err
	}

	return fmt.Errorf("%w. To run it again, add %suntil %s, so that it leaves out any whose outcome has become unknown since",
		err, q.syntax.Prefix, output.FormatMoment(began))
}
