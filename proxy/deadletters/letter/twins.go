package letter

import (
	"crypto/sha256"
	"fmt"
	"hash/maphash"
	"maps"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
)

// twinDistance is how many answers a TwinFinder remembers at least. A twin is close to its original.
const twinDistance = 1000

// answerHeaders tell how the last request for a dead letter ended.
var answerHeaders = [...]string{
	republish.HeaderPrefix + "status",
	republish.HeaderPrefix + "response",
	republish.HeaderPrefix + "error",
}

// lastAnswer has the values of answerHeaders, or nil for those that are missing.
type lastAnswer [len(answerHeaders)]any

// TwinFinder serves one pass over the queue. A twin is the dead letter of a duplicate that was not sent, because it
// found the record dead. It has the original's dead-id, but lacks the answer that would put it into the same group.
//
// A twin is shown and selected with the original's answer if that is near it in the queue, and for redrive before it.
// Otherwise it is in the group rejectedWithoutResponse.
type TwinFinder struct {
	seed          maphash.Seed
	recent, older map[answerKey]lastAnswer
}

// answerKey is what a twin has in common with its original.
type answerKey struct {
	id, deadID string
	bodyHash   uint64
}

// NewTwinFinder returns a finder that has seen no dead letter.
func NewTwinFinder() *TwinFinder {
	return &TwinFinder{seed: maphash.MakeSeed(), recent: map[answerKey]lastAnswer{}}
}

// Remember notes the answer of a dead letter, if it has one, for its twins.
func (f *TwinFinder) Remember(dead republish.DeadLetter) {
	answer, hasAnswer := answerOf(dead)
	if !hasAnswer || Annotation(dead, "dead-id") == "" {
		return
	}

	if len(f.recent) == twinDistance {
		f.older = f.recent
		f.recent = map[answerKey]lastAnswer{}
	}
	f.recent[f.keyOf(dead)] = answer
}

// WithAnswer returns a twin with the answer of its original, if that is remembered. It returns any other dead letter
// as it is. The result is for reading only, and must not be published or exported.
func (f *TwinFinder) WithAnswer(dead republish.DeadLetter) republish.DeadLetter {
	if !mayBeTwin(dead) {
		return dead
	}

	if original, found := f.originalOf(dead); found {
		dead.Delivery = original.addTo(*dead.Delivery)
	}
	return dead
}

// LacksAnswer reports whether a dead letter may be a twin whose original is not remembered yet.
func (f *TwinFinder) LacksAnswer(dead republish.DeadLetter) bool {
	if !mayBeTwin(dead) {
		return false
	}

	_, found := f.originalOf(dead)
	return !found
}

func (f *TwinFinder) originalOf(twin republish.DeadLetter) (original lastAnswer, found bool) {
	key := f.keyOf(twin)

	original, found = f.recent[key]
	if !found {
		original, found = f.older[key]
	}
	return original, found
}

func (f *TwinFinder) keyOf(dead republish.DeadLetter) answerKey {
	return answerKey{id: dead.ID, deadID: Annotation(dead, "dead-id"), bodyHash: maphash.Bytes(f.seed, dead.Body)}
}

func mayBeTwin(dead republish.DeadLetter) bool {
	_, hasAnswer := answerOf(dead)
	return !hasAnswer && Annotation(dead, "dead-id") != ""
}

func answerOf(dead republish.DeadLetter) (answer lastAnswer, hasAny bool) {
	for i, name := range answerHeaders {
		answer[i] = dead.Headers[name]
		hasAny = hasAny || answer[i] != nil
	}
	return answer, hasAny
}

// addTo returns a copy of a delivery that has the answer's headers.
func (a lastAnswer) addTo(delivery broker.Delivery) *broker.Delivery {
	delivery.Headers = maps.Clone(delivery.Headers)
	for i, name := range answerHeaders {
		if a[i] != nil {
			delivery.Headers[name] = a[i]
		}
	}
	return &delivery
}

// TwinKey returns what an unknown outcome has in common with the dead letters of its duplicates: the ID, the dead-id, the
// body and the kind. Their names differ, but they are copies, and one decision settles them all.
func TwinKey(dead republish.DeadLetter) (key Name, canHaveTwins bool) {
	deadID := Annotation(dead, "dead-id")
	if dead.ID == "" || deadID == "" || !HasReason(dead, dedup.ReasonUnknownOutcome) {
		return Name{}, false
	}

	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %s", dead.ID, deadID, EventKey(dead), Digest(dead)))
	return Name(sum[:len(key)]), true
}
