package check

import (
	"slices"
	"time"
)

// lastWords is how long before its end a process tried to write for the last time. An operation that was in flight when the store
// stopped responding holds its connection for as long.
const lastWords = 3 * time.Second

// afterDone: a recorded success stays, and nothing is sent after it.
func (c *checker) afterDone(s *story) {
	done := s.done()
	if done < 0 {
		return
	}
	at := s.writes[done].At
	for _, w := range s.writes[done+1:] {
		if w.State != Done {
			c.violate(AfterDone, s.id, "recorded %s, done %s", w.State, clock(at))
		}
	}
	for _, r := range s.requests {
		switch {
		case !r.Sent.After(at.Add(storeSlack)) || s.strays[r]:
		case c.overtaken(s, r, done):
			c.remark(AfterDoneOvertaken)
		default:
			c.violate(AfterDone, s.id, "%s; done %s", describe(r), clock(at))
		}
	}
}

// overtaken tells whether the success of an earlier request was recorded between a request's claim and the request itself,
// which its lease bounds: its holder had been stopped past its lease, or could not reach the store for so long, or lagged,
// or it was a job that reported late. Or the store had forgotten one of the two claims, which other rules report.
func (c *checker) overtaken(s *story, r *Request, done int) bool {
	at := s.writes[done].At
	claim := s.claim(r)
	latest := at.Add(s.queue.Lease + c.trouble.lag(r.Process, at, r.Sent))
	if claim < 0 || claim > done || !r.Sent.Before(latest) {
		return false
	}

	wasForgotten := func(e *Request) bool {
		isRepeated := e != r && e.Worked && e.Sent.Before(at) && r.Attempt <= e.Attempt
		lacksOwnClaim := s.claim(e) < 0 || s.writes[s.claim(e)].Token == s.writes[claim].Token && e.Process != r.Process
		return isRepeated && lacksOwnClaim && c.trouble.storeAway(e.Process, 0, e.Sent.Add(-s.queue.Lease), at)
	}
	if slices.ContainsFunc(s.requests, wasForgotten) {
		return true
	}

	return r.Unknown && slices.ContainsFunc(s.requests, func(e *Request) bool {
		return e.Worked && (c.fellSilent(s, e) || c.trouble.stopped(e.Process, s.queue.Lease, e.Sent, at) ||
			c.trouble.storeAway(e.Process, s.queue.Lease-time.Second, e.Sent, at) ||
			c.trouble.laggedPast(e.Process, s.queue.Lease-time.Second, c.begun(s, e), at))
	})
}

// unrecorded: every processed message is recorded, unless it was dead-lettered.
func (c *checker) unrecorded(s *story) {
	if s.worked() == 0 || s.done() >= 0 || len(s.left) > 0 || s.letter(noConflict) || s.original != nil && s.wentOverLimit(s.original) {
		return
	}
	for _, r := range s.requests {
		if r.Worked && (r.Job == nil && c.couldNotRecord(s, r.Process, r.Sent, c.ended(r)) || c.couldNotRecordLookup(s, r)) {
			c.remark(UnrecordedStore)
			return
		}
	}
	c.violate(Unrecorded, s.id, "%d requests worked on it", s.worked())
}

// couldNotRecord reports whether the store was unavailable after a request until it was acknowledged without a record, which
// is after a lease or at SIGTERM, and its process ended before it could write the record.
func (c *checker) couldNotRecord(s *story, process string, sent, ended time.Time) bool {
	at, killed := c.trouble.endOf(process)
	if !at.After(ended) {
		return false
	}

	// The part of a fault after a kill explains nothing, and on a busy machine the restart makes that part long.
	latestStart := ended.Add(2 * s.queue.Lease)
	if beforeKill := at.Add(-(s.queue.Lease - time.Second)); killed && beforeKill.Before(latestStart) {
		latestStart = beforeKill
	}
	if c.trouble.storeAway(process, s.queue.Lease-time.Second, sent, latestStart) {
		return true
	}

	if at.Sub(ended) > s.queue.Lease-time.Second && c.trouble.laggedPast(process, s.queue.Lease-time.Second, ended, ended.Add(s.queue.Lease)) {
		return true
	}

	writeArrives := ended.Add(storeSlack)
	wentSilent := at.Sub(ended) > s.queue.Lease-time.Second && c.trouble.storeAway(process, 0, sent, writeArrives)
	ackedAtShutdown := c.trouble.gotSIGTERM(process) && c.trouble.storeAway(process, 0, ended, writeArrives)
	return (!killed || wentSilent || ackedAtShutdown) && c.trouble.storeAway(process, 0, at.Add(-lastWords), at)
}

// couldNotRecordLookup is couldNotRecord for a process that claimed the message after the request, and may have learnt by a lookup
// that the work was done. No journal says which one had the claim.
func (c *checker) couldNotRecordLookup(s *story, r *Request) bool {
	if s.queue.Policy != Lookup {
		return false
	}
	for _, w := range s.writes {
		if w.State != Processing || !w.At.After(c.ended(r)) {
			continue
		}
		for _, p := range c.trouble.processes {
			if between(w.At, p.Life.From, p.Life.To) && c.couldNotRecord(s, p.Name, w.At, w.At) {
				return true
			}
		}
	}
	return false
}
