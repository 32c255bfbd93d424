package brake

import "time"

const (
	// freeAttempts are not held with the retries, so that a good message that fails once is not delayed.
	freeAttempts = 2

	// A good message cannot be told from the bad ones that wait for the same trials. So age admits a retry too: up to the
	// third attempt at firstHoldLimit, and another attempt after each laterHoldLimit.
	firstHoldLimit = 5 * time.Minute
	laterHoldLimit = 2 * time.Hour
)

// Attempt describes a request by its message's record, so that all replicas judge it alike, also after a restart.
type Attempt struct {
	Key     string        // of the record; empty if the message has none
	Number  int           // from 1; deferrals do not count
	Age     time.Duration // since the message's first attempt
	Repeat  bool          // the message was sent before
	InDoubt bool          // an earlier request had an unknown outcome
	Invited bool          // the service has asked for this request, by deferring the previous one
	Last    bool          // a failure dead-letters the message
	Began   time.Time     // the start of the request; zero without one
}

// OnlyAttempt describes a message that gets no retry.
func OnlyAttempt() Attempt { return Attempt{Number: 1, Last: true} }

// isRetry reports whether the brake holds the attempt while it lets new messages pass.
func (a Attempt) isRetry() bool {
	if !a.Repeat || a.Invited {
		return false
	}
	return a.Number > freeAttempts || a.InDoubt || a.Last
}

// isOverdue reports whether a retry is old enough to be sent without a trial. A last attempt always needs a trial.
func (a Attempt) isOverdue() bool {
	afterThird := a.Number - (freeAttempts + 1)
	limit := max(firstHoldLimit, time.Duration(afterThird)*laterHoldLimit)
	return !a.Last && a.Age >= limit
}
