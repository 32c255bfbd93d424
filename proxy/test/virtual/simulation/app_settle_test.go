package simulation

import (
	"slices"
	"time"
)

// endWithin bounds the time from the last fault, publication or action of the operator until every message has ended. It has
// room for two of the longest steps of RETRY_BACKOFF, and for the searches at the lowest rate. RETRY_MAX_AGE is 24 hours.
const endWithin = 30 * time.Minute

// settleOrders lets the operator work until the queues are empty and the application is idle.
func (w *simulation) settleOrders() {
	const lookEvery = 2 * time.Second
	isRemedied := false
	blamesSearch := false // a page has, in the last minute before the bound

	for quietLooks := 0; quietLooks < 3; quietLooks++ {
		time.Sleep(lookEvery)

		isOperatorIdle := w.operator.look()
		if isOperatorIdle && w.isQuiet() && w.app.isIdle() {
			continue
		}
		quietLooks = 0

		if !w.isCalmFor(endWithin - time.Minute) {
			blamesSearch = false
			continue
		}

		// One look is not enough: the consumer timeout may just have moved the message to a replica that has yet to search.
		blamesSearch = blamesSearch || slices.Contains(w.warnings(), "search")
		if !w.isCalmFor(endWithin) {
			continue
		}

		cause := w.excuseWait(blamesSearch)
		if cause == noException || isRemedied {
			w.failf("messages have not ended within %v, in %s; the pages warn of %v", endWithin, w.whatIsLeft(), w.warnings())
			return
		}
		w.count(cause.String())
		w.remedy(cause)
		isRemedied = true
	}
}

func (w *simulation) isCalmFor(d time.Duration) bool {
	return time.Since(w.calmFrom()) >= d && !w.hasFaultSince(time.Now().Add(-d))
}

// calmFrom is when publisher, operator, application and proxy have last given the replicas more to do.
func (w *simulation) calmFrom() time.Time {
	last := w.operator.actedAt
	for _, m := range w.schedule.messages {
		last = later(last, w.Began.Add(slices.Max(m.at)))
	}

	w.app.mu.Lock()
	defer w.app.mu.Unlock()

	last = later(last, w.app.calmFrom)
	return later(last, w.app.pageFrom.Add(w.app.plan.page.span))
}

// remedy does what the manual says will end a wait.
func (w *simulation) remedy(cause exception) {
	w.logf("OPERATOR ends the wait: %s", cause)
	w.operator.actedAt = time.Now()
	w.publishOne(&simMessage{id: "witness"}, orderBody("witness", "another", true), false)
}

func (w *simulation) currentReplicas() []*replica {
	w.mu.Lock()
	defer w.mu.Unlock()

	return slices.Clone(w.slots)
}

func (w *simulation) warnings() (names []string) {
	for _, r := range w.currentReplicas() {
		names = append(names, warningsOf(r.process)...)
	}
	return names
}

func (a *application) stateOf(id string) (isSaved, isRunning bool) {
	a.mu.Lock()
	defer a.mu.Unlock()

	b := a.bookLocked(id)
	return b.has(workWhole), b.running > 0
}

func (a *application) isIdle() bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	for _, b := range a.books {
		if b.running > 0 {
			return false
		}
	}
	return true
}
