package check

import (
	"slices"
	"time"
)

// lettersChanged: a dead letter has the payload that was published; one for a conflict has that of the conflict.
func (c *checker) lettersChanged(s *story) {
	for _, l := range s.letters {
		rule := LetterChanged
		if s.hasConflict(l.Payload) || s.original != nil && l.Payload == s.original.Payload {
			rule = LetterSwapped
		}

		if !isConflict(l) && s.original != nil && l.Payload != s.original.Payload {
			c.violate(rule, s.id, "letter %s: %+v, published %+v", l.Reason, l.Payload, s.original.Payload)
		}
		if isConflict(l) && len(s.conflicts) > 0 && !s.hasConflict(l.Payload) {
			c.violate(rule, s.id, "letter %s: %+v, published by none that is a conflict", l.Reason, l.Payload)
		}
	}
}

func (s *story) hasConflict(payload Payload) bool {
	return slices.ContainsFunc(s.conflicts, func(p *Publication) bool { return p.Payload == payload })
}

// lettersReason: a dead letter's reason matches the service's scripted behaviour, or is an unknown outcome.
func (c *checker) lettersReason(s *story) {
	for _, l := range s.letters {
		switch {
		case isConflict(l):
			if s.sent > 0 && len(s.conflicts) == 0 {
				c.violate(LetterReason, s.id, "conflict, but every publication has the same payload")
			}
		case s.original != nil:
			c.judgeLetter(s, l)
		}
	}
}

func (c *checker) judgeLetter(s *story, l *Letter) {
	destined := s.destined(l)
	cause, open := c.unknownOutcome(s, l)
	done := len(s.writes) > 0 && s.writes[len(s.writes)-1].State == Done
	switch {
	case destined:
	case open && done:
		c.remark(UnknownThoughDone)
	case open:
		c.remark(cause)
	case done && s.worked() > 0:
		c.violate(LetterNeedless, s.id, "letter %s, recorded done %s", l.Reason, clock(s.writes[s.done()].At))
	default:
		c.violate(LetterReason, s.id, "letter %s after %d attempts", l.Reason, l.Attempts)
	}
}

// destined reports whether a dead letter matches the service's scripted behaviour. Its attempts may exceed the maximum by the
// deferred attempts and by the claim that found the limit exceeded, which a republished dead letter counts.
func (s *story) destined(l *Letter) bool {
	switch s.original.Destiny {
	case ToBeRejected:
		return l.Reason == reasonRejected
	case ToExhaust:
		return l.Reason == reasonExhausted && l.Attempts >= s.queue.MaxAttempts && l.Attempts <= s.queue.MaxAttempts+s.deferred()+s.overcounted()
	case ToBeDone:
	}
	return false
}

// overcounted counts the claims between the last request and the record becoming dead: the one that found the limit exceeded, and
// earlier ones whose holders were gone. attemptsSpent checks the latter.
func (s *story) overcounted() int {
	sent := 0
	for _, r := range s.requests {
		sent = max(sent, r.Attempt)
	}
	over := 0
	for _, w := range s.writes {
		if w.State == Dead {
			over = max(over, w.Attempts-sent)
		}
	}
	return over
}

func (s *story) deferred() int {
	n := 0
	for _, r := range s.requests {
		switch r.Status {
		case 409, 425, 429, 503:
			n++
		}
	}
	return n
}

// unknownOutcome explains the unknown outcome that a dead letter reports. With retries, only the last attempt can cause such a
// dead letter.
func (c *checker) unknownOutcome(s *story, l *Letter) (Remark, bool) {
	if !isUnknown(l) {
		return "", false
	}
	switch s.queue.Policy {
	case DeadLetter:
		for _, r := range s.requests {
			if cause, open := c.unknownRequest(s, r); open {
				return cause, true
			}
		}
		if c.lostOnWire(s, 0) {
			return UnknownWire, true
		}
		lost := c.wasted(s, s.since(), s.deadAt())
		return UnknownClaim, len(lost) > 0
	case Retry:
		if s.original.Destiny != ToExhaust || len(s.requests) == 0 {
			return "", false
		}
		last := s.requests[len(s.requests)-1]
		if c.lostOnWire(s, s.queue.MaxAttempts) {
			return UnknownWire, true
		}
		_, open := c.unknownRequest(s, last)
		return UnknownLastAttempt, open && last.Attempt >= s.queue.MaxAttempts
	case Lookup:
		if s.queue.Searches {
			return c.slowRequest(s)
		}
	}
	return "", false
}

// slowRequest explains the dead letter of a queue with a search. Only a request that has timed out leads to one.
func (c *checker) slowRequest(s *story) (Remark, bool) {
	for _, r := range s.requests {
		if cause, open := c.unheardRequest(s, r); open {
			return cause, true
		}
	}
	return UnknownWire, c.lostOnWire(s, 0)
}

// unknownRequest tells why the outcome of a request can be unknown: there was no answer in time, or something came between it
// and the program, or the program itself was gone, or may have lost its lease, of which a third may be over when it is renewed.
func (c *checker) unknownRequest(s *story, r *Request) (Remark, bool) {
	if r.Job != nil {
		return UnknownSilent, c.fellSilent(s, r)
	}
	if answeredUnknown(r) {
		return UnknownRequest, true
	}
	return c.unheardRequest(s, r)
}

// unheardRequest is like unknownRequest, but leaves out a request whose prompt end the program must have noticed.
func (c *checker) unheardRequest(s *story, r *Request) (Remark, bool) {
	deadline := c.deadline(s, r)
	if c.ended(r).After(deadline.Add(-deadlineSlack)) {
		return UnknownRequest, true
	}
	gone, _ := c.trouble.endOf(r.Process)
	from, to := c.begun(s, r), r.Sent.Add(s.queue.Timeout) // the request ran within these
	lost := between(gone, from, to) ||
		c.trouble.serviceAway(r.Process, from, to) ||
		c.trouble.storeAway(r.Process, 0, from, to) ||
		c.trouble.stopped(r.Process, s.queue.Lease/2, from, to) || c.stoppedAt(r, deadline)
	if lost {
		return UnknownLost, true
	}

	lag := c.trouble.lag(r.Process, r.Sent, deadline)
	readLate := c.ended(r).Add(lag).After(deadline.Add(-deadlineSlack))
	recordedLate := c.trouble.laggedPast(r.Process, s.queue.Lease/2, r.Sent, c.ended(r).Add(s.queue.Lease))
	return UnknownLag, readLate || recordedLate
}

// lostOnWire reports whether the last claim, of at least that many attempts, was for a request that the journal of the network
// may have missed: nothing was seen of it, its outcome was unknown, and the service's network or the service failed meanwhile.
func (c *checker) lostOnWire(s *story, least int) bool {
	for i := 1; i < len(s.writes); i++ {
		claim, dead := s.writes[i-1], s.writes[i]
		if claim.State == Processing && dead.State == Dead && dead.Unknown && claim.Attempts >= least && !s.sentAs(claim.Attempts) &&
			(!claim.Unknown || s.queue.Policy != DeadLetter) { // under deadletter nothing is sent after an unknown outcome
			return c.trouble.serviceAway("", claim.At.Add(-storeSlack), dead.At.Add(storeSlack))
		}
	}
	return false
}

func (s *story) sentAs(attempt int) bool {
	return slices.ContainsFunc(s.requests, func(r *Request) bool { return r.Attempt == attempt })
}

// stoppedAt reports whether the deadline of a request passed while its process was stopped: it may not have read the answer.
func (c *checker) stoppedAt(r *Request, deadline time.Time) bool {
	return slices.ContainsFunc(c.trouble.stops(r.Process), func(stop Span) bool { return stop.overlaps(deadline.Add(-repeatSlack), deadline) })
}

// lettersRepeated counts duplicate dead letters, which are allowed.
func (c *checker) lettersRepeated(s *story) {
	seen := map[Letter]bool{}
	for _, l := range s.letters {
		if seen[*l] {
			c.remark(LetterRepeated)
		}
		seen[*l] = true
	}
}
