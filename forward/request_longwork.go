package forward

import (
	"errors"
	"fmt"
	"time"
)

// minSilence is the lowest valid FORWARD_SILENCE.
const minSilence = 100 * time.Millisecond

// LongWork reports whether the service may accept a message as a job and report its outcome later.
func (c *Config) LongWork() bool { return c.WorkMax > 0 }

func (c *Config) checkLongWork() (problems []error) {
	if c.WorkMax < 0 {
		problems = append(problems, fmt.Errorf(
			"FORWARD_WORK_MAX is %s: set a positive duration such as 12h, or leave it unset", c.WorkMax))
	}
	if c.WorkMax == 0 && len(c.StatusAccepted) > 0 {
		problems = append(problems, errors.New(
			"FORWARD_STATUS_ACCEPTED is set, but long work is off: set FORWARD_WORK_MAX, such as 12h"))
	}

	if c.LongWork() && c.Silence < minSilence {
		problems = append(problems, fmt.Errorf(
			"FORWARD_SILENCE is %s: set at least %s, such as 5m", c.Silence, minSilence))
	}
	if c.WorkConcurrency < 0 {
		problems = append(problems, fmt.Errorf(
			"FORWARD_WORK_CONCURRENCY is %d: set it to 1 or more, or leave it unset", c.WorkConcurrency))
	}

	return problems
}

// MayRunJob reports whether the service may have started a job. A complete answer that was meant to end the work has
// started none, even if it does not count.
func (r Result) MayRunJob() bool {
	if r.Why.IsFalseSuccess() {
		return r.Why == WhyEarlyOutput || r.Why == WhyUnknownAction // the service may have meant to accept one
	}
	return r.Outcome == Accepted || r.Outcome == Unknown
}
