package letter

import (
	"hash/maphash"
	"maps"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// twinDistance is how many answers a TwinFinder remembers at least. A twin follows its original closely.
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
type TwinFinder struct {
	seed          maphash.Seed
	recent, older map[twinKey]lastAnswer
}

// twinKey is what a twin has in common with its original.
type twinKey struct {
	id, deadID string
	bodyHash   uint64
}

// NewTwinFinder returns a finder that has seen no dead letter.
func NewTwinFinder() *TwinFinder {
	return &TwinFinder{seed: maphash.MakeSeed(), recent: map[twinKey]lastAnswer{}}
}

// WithAnswer returns a twin with the answer of its original, if that has come before. It returns any other dead letter
// as it is. The result is for reading only, and must not be published or exported.
func (f *TwinFinder) WithAnswer(dead republish.DeadLetter) republish.DeadLetter {
	key := twinKey{id: dead.ID, deadID: Annotation(dead, "dead-id"), bodyHash: maphash.Bytes(f.seed, dead.Body)}
	if key.deadID == "" {
		return dead
	}

	if own, hasAnswer := answerOf(dead); hasAnswer {
		f.remember(key, own)
		return dead
	}

	original, found := f.recent[key]
	if !found {
		original, found = f.older[key]
	}
	if found {
		dead.Delivery = original.addTo(*dead.Delivery)
	}
	return dead
}

func (f *TwinFinder) remember(key twinKey, answer lastAnswer) {
	if len(f.recent) == twinDistance {
		f.older = f.recent
		f.recent = map[twinKey]lastAnswer{}
	}
	f.recent[key] = answer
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
