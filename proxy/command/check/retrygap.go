package check

import (
	"cmp"
	"fmt"

	"rabbitonce/proxy/broker/binding"
	"rabbitonce/proxy/broker/policy"
)

// foreseeAttempt returns how far a replica would get with the binding that closes a gap, and the findings that say so.
// It binds nothing. A running replica would have closed the gap, so any consumer counts as another program's.
func (c *queueCheck) foreseeAttempt(gap *policy.RetryGap) (policy.Attempt, []finding) {
	deadLetters := c.queue.DeadLetterQueue
	exchange := gap.Binding.Exchange
	subject := c.subjectOf(deadLetters)

	if refusal := cmp.Or(binding.ProbeQueue(c.conn, deadLetters), binding.ProbeExchange(c.conn, exchange)); refusal != nil {
		lacking := subject.info("binding it to the exchange %s needs the write permission on the queue, "+
			"and the read permission on the exchange", exchange)
		lacking.refusedUser = subject.failWith(refusal).refusedUser

		return policy.Attempt{Failure: fmt.Errorf("the user %s lacks a permission", lacking.refusedUser)}, []finding{lacking}
	}
	if c.consumers > 0 {
		return policy.Attempt{BesideStranger: true}, nil
	}

	return policy.Attempt{Expected: true}, []finding{subject.info("a replica will bind it to the exchange %s with the routing key %q, "+
		"to keep retried messages that the broker dead-letters", exchange, gap.Binding.Key)}
}
