package flow

import (
	"container/list"
	"time"

	"rabbitonce/proxy/flow/brake"
)

// After a pause for all messages, the brake tries the newest waiting one. If that fails, the older ones probably
// belong to the same run of bad messages, and go to the back of the queue. So a pause advances by a whole prefetch, and
// still costs one failure.

// notePauseLocked acts on a failure that has begun a pause for all messages. before is the state before that failure.
func (t *throttle) notePauseLocked(before brake.State) {
	isPaused := t.brake.InForce() == brake.All && time.Now().Before(t.brake.State().Next)
	wasPaused := before.Level == brake.All && time.Now().Before(before.Next)
	if !isPaused || wasPaused {
		return
	}

	newestFailed := before.Level == brake.All
	othersAreQueued := t.waiting.Len() >= t.prefetch*3/4 // otherwise the broker would have filled the prefetch
	for _, element := range t.movableLocked() {
		candidateOf(element).Delivery.MarkEntered() // so that the brake can choose from the whole prefetch

		if newestFailed && othersAreQueued {
			t.wakeLocked(element, brake.ErrPassedOver)
		}
	}
}

// movableLocked returns the waiters that may be passed over.
func (t *throttle) movableLocked() (movable []*list.Element) {
	for element := t.waiting.Front(); element != nil; element = element.Next() {
		if candidateOf(element).IsMovable() {
			movable = append(movable, element)
		}
	}
	return movable
}

// passesOverLocked reports whether the next slot goes to the newest waiter. If the oldest cannot move, it keeps its trials.
func (t *throttle) passesOverLocked() bool {
	return t.brake.InForce() == brake.All && t.oldestLocked().candidate.IsMovable()
}

// newestLocked returns the waiter whose message was first seen last. The first waiter must be a candidate.
func (t *throttle) newestLocked() *list.Element {
	newest := t.waiting.Front()
	for element := newest.Next(); element != nil; element = element.Next() {
		if candidateOf(element).IsNewerThan(candidateOf(newest)) {
			newest = element
		}
	}
	return newest
}

func candidateOf(element *list.Element) *brake.Candidate { return element.Value.(*waiter).candidate }
