package dedup

import (
	"context"
	"fmt"
	"time"
)

// Each timeout leaves room for several of the timeout before it. So a store that is down usually runs into
// replyTimeout, whose error names the cause, and a store that is only slow runs into none.
const (
	// replyTimeout limits one round trip. A store that takes longer counts as down.
	replyTimeout = 3 * time.Second

	// batchTimeout limits all round trips of a batch, from the moment it is sent.
	batchTimeout = 10 * time.Second

	// CallTimeout is how long a caller should allow for an operation, which may have to wait for an earlier batch.
	CallTimeout = 2 * batchTimeout
)

// batchTimeoutOf returns how long a backend may take for a batch.
func batchTimeoutOf(backend backend) time.Duration {
	if _, simulated := backend.(*Memory); simulated {
		return replyTimeout // its batch is one round trip, without a socket that could time out
	}
	return batchTimeout
}

// timeoutError says that the store has not answered within this time. It wraps context.DeadlineExceeded.
type timeoutError time.Duration

func (e timeoutError) Error() string {
	return fmt.Sprintf("the store did not answer within %v (check its load and the network)", time.Duration(e))
}

func (timeoutError) Unwrap() error { return context.DeadlineExceeded }
