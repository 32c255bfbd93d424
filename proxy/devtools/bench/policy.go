package main

import (
	"fmt"

	"rabbitonce/forward"
)

// defaultPolicy is rabbitonce's default. The page shows its figures in every row that names no other policy.
const defaultPolicy = forward.UnknownDeadLetter

// checkPolicy refuses a policy that needs further settings, and figures for the page that are not those of the default.
func (o *options) checkPolicy() error {
	switch {
	case o.policy != forward.UnknownDeadLetter && o.policy != forward.UnknownRetry:
		return fmt.Errorf("-policy %s: want deadletter or retry", o.policy)
	case o.record && o.policy != defaultPolicy:
		return fmt.Errorf("-policy %s cannot be combined with -record: the page shows the default, %s", o.policy, defaultPolicy)
	}
	return nil
}

// policy returns the run's FORWARD_ON_UNKNOWN. It is always set, because an earlier version may have another default.
func (r *run) policy() forward.UnknownPolicy {
	if r.program == programRetry {
		return forward.UnknownRetry
	}

	// Batches refuse deadletter. The single requests that they are compared with get retry too, so that only the batches differ.
	if r.load.batch > 0 {
		return forward.UnknownRetry
	}
	return r.session.policy
}
