package policy

import (
	"fmt"
	"slices"
)

// catchAll warns of a topic exchange that routes the queue's name only by "#", as to an audit queue. A retried message then
// arrives somewhere, but misses a queue that gets all other dead letters.
func (f *finder) catchAll() {
	if f.reading.routeOf(f.rules, f.Name).arrives != Yes {
		return
	}

	byName := f.followedBy(f.Name)
	missed := slices.DeleteFunc(f.followedByEveryPublishedKey(), func(b binding) bool {
		return slices.ContainsFunc(byName, b.hasSameDestination) || f.leadsStraightBack(b)
	})
	for _, b := range missed {
		taken := leaving(b.Source, byName)
		chosen := slices.ContainsFunc(taken, func(b binding) bool { return b.Key != "#" || b.leadsToQueue(f.Name) })
		if len(taken) == 0 || chosen {
			continue
		}

		s, _ := f.word(keyExchange)
		wanted := f.nameDestinations(leaving(b.Source, missed))
		reached := f.nameDestinations(taken)
		effect := fmt.Sprintf("%s, which the exchange %s routes only to %s, so its dead letter misses %s",
			returnsAs(f.Name), b.Source, reached, wanted)
		remedy := fmt.Sprintf("bind %s to the exchange %s with the routing key %q, and keep its other bindings. "+
			"If these dead letters belong only in %s, bind that instead", wanted, b.Source, f.Name, reached)
		f.warn(s, effect, remedy)
		return
	}
}

// followedBy returns the bindings that a dead letter with this routing key follows.
func (f *finder) followedBy(key string) []binding {
	t := tracer{reading: f.reading, source: f.rules}
	t.trace(key)
	return t.followed
}

// followedByEveryPublishedKey returns bindings to the destinations that get every dead letter that still has its original key.
func (f *finder) followedByEveryPublishedKey() []binding {
	published := f.reading.likelyKeys(f.rules)[1:] // the first is the queue's name
	if len(published) == 0 {
		return nil
	}

	common := f.followedBy(published[0])
	for _, key := range published[1:] {
		followed := f.followedBy(key)
		common = slices.DeleteFunc(common, func(b binding) bool { return !slices.ContainsFunc(followed, b.hasSameDestination) })
	}
	return common
}
