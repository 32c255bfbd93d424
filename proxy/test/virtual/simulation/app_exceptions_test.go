package simulation

import (
	"net/http"
	"slices"
	"time"

	judge "rabbitonce/proxy/test/faults/check"
)

// exception is a limit that the manual states, with its place there.
type exception string

const (
	noException exception = ""

	commitsTooLate   exception = "repeated: it commits after the wait (lookup.md#late-commits)"
	halfFoundInDoubt exception = "lost: half-done work is found after an unknown outcome (lookup.md#limits-of-a-search)"
	waitsForWitness  exception = "waits for the first success (lookup.md#a-new-queue)"
)

func (e exception) String() string { return "exception, " + string(e) }

// slowRequest is how long a request must run to get the long wait.
const slowRequest = 10 * time.Second

// travelTime is more than a request or an answer needs on the network.
const travelTime = 100 * time.Millisecond

// longWait is how long a search awaits the commit of a slow request, from its start.
func (s *schedule) longWait() time.Duration { return min(4*s.timeout, s.timeout+3*time.Minute) }

// excuseRepeat excuses nothing without a search, and no repeat that was sent without one.
func (w *simulation) excuseRepeat(b *book, first, repeat *entry) exception {
	app := w.schedule.app
	search := b.lastLookupBefore(repeat.began)
	waited := search.at.Sub(first.began) + travelTime

	switch {
	case !app.searches, waited < w.schedule.timeout, w.forbidsResend(b, first):
		return noException
	case w.missedAfterWait(first, search):
		return commitsTooLate
	case search.byPage && app.rate > 0 && w.missedAfterWait(first, b.lastLookupBefore(search.at)):
		return commitsTooLate // the page has only confirmed a true answer
	default:
		return noException
	}
}

// missedAfterWait reports whether a search came after the promised wait, and still before the commit.
func (w *simulation) missedAfterWait(e *entry, search lookupEntry) bool {
	waited := search.at.Sub(e.began) + travelTime
	return waited >= w.promisedWait(e) && search.at.Before(e.committed)
}

// forbidsResend reports whether a request was slow, and neither ORDERING nor the loss of its claim lets a resend follow.
func (w *simulation) forbidsResend(b *book, e *entry) bool {
	return w.wasSlow(e) && w.schedule.app.ordering == "none" && !w.wasUnansweredAtKill(e) && !w.wasTakenOver(b.id)
}

// promisedWait is the manual's table of late commits.
func (w *simulation) promisedWait(e *entry) time.Duration {
	if w.wasSlow(e) || w.wasUnansweredAtKill(e) {
		return w.schedule.longWait()
	}
	return w.schedule.timeout
}

func (w *simulation) wasSlow(e *entry) bool {
	ran := e.ended.Sub(e.began)
	timedOut := e.answer.status == 0 && ran > w.schedule.timeout-travelTime && !w.wasDisturbed(e.ended, e.ended)

	return ran > slowRequest+travelTime || timedOut
}

func (w *simulation) wasUnansweredAtKill(e *entry) bool {
	return slices.ContainsFunc(w.history.Processes, func(p judge.Process) bool {
		return p.Name == e.process && p.Killed && !p.Life.To.After(e.ended)
	})
}

// excuseHalf wants a cause for the search. An answer with Delivery-Action is none, however slow it is.
func (w *simulation) excuseHalf(b *book) exception {
	leavesDoubt := func(e *entry) bool {
		status := e.answer.status
		isDoubtful := status <= http.StatusOK || status >= http.StatusInternalServerError || e.ended.Sub(e.began) >= slowRequest
		if status == http.StatusBadRequest || status == http.StatusUnprocessableEntity { // however slow it is
			isDoubtful = status == http.StatusBadRequest && w.schedule.app.hasGatewayWith400()
		}

		return isDoubtful && e.answer.action == "" || w.wasDisturbed(e.ended, e.ended.Add(travelTime))
	}

	if w.schedule.app.searches && (slices.ContainsFunc(b.entries, leavesDoubt) || w.wasTakenOver(b.id) || w.lostRequest(b)) {
		return halfFoundInDoubt
	}
	return noException
}

// wasTakenOver reports whether one claim of an ID has followed another that had recorded no result.
func (w *simulation) wasTakenOver(id string) bool {
	holder := ""
	for _, write := range w.history.Writes {
		if write.ID.Value != id {
			continue
		}
		if holder != "" && write.Token != "" && write.Token != holder {
			return true
		}
		holder = write.Token
	}
	return false
}

// lostRequest reports whether a request for the order was sent, and never arrived.
func (w *simulation) lostRequest(b *book) bool {
	sent := 0
	for _, r := range w.history.Requests {
		if r.ID.Value == b.id {
			sent++
		}
	}
	return sent > len(b.entries)
}

// wasDisturbed reports whether a fault in this time can have kept a replica from hearing or recording an answer.
func (w *simulation) wasDisturbed(from, to time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	return slices.ContainsFunc(w.history.Faults, func(f judge.Fault) bool {
		return f.Part != judge.PartBroker && !f.Span.From.After(to) && f.Span.To.Add(travelTime).After(from)
	})
}

// hasWitness reports whether all replicas must have known of a success by then.
func (w *simulation) hasWitness(by time.Time) bool {
	const sharingTime = 2 * time.Second
	success := w.schedule.app.api.success

	w.app.mu.Lock()
	defer w.app.mu.Unlock()

	for _, b := range w.app.books {
		for _, e := range b.entries {
			shared := e.ended.Add(sharingTime)
			if e.answer.status == success.status && e.answer.body == success.body && shared.Before(by) && !w.wasDisturbed(e.ended, shared) {
				return true
			}
		}
	}
	return false
}

// excuseWait excuses only the wait for a witness, if a page warns of it, and no ordered queue stands for it.
func (w *simulation) excuseWait(blamesSearch bool) exception {
	if !blamesSearch || w.hasWitness(time.Now()) || w.schedule.app.ordering != "none" {
		return noException
	}
	return waitsForWitness
}
