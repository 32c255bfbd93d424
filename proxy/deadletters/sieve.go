package deadletters

import (
	"maps"
	"slices"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
)

// sieve applies a selector during one pass, and counts what it leaves out. The pass shows every dead letter to see first.
type sieve struct {
	queue    *Queue
	selector letter.Selector
	twins    *letter.TwinFinder
	list     *listSieve                 // nil without Selector.List
	onRead   func(republish.DeadLetter) // may be nil

	unsearched int
	doubts     map[letter.Doubt]int
	twinDoubts map[letter.Name]letter.Doubt // by letter.TwinKey, so that twins count once
	reasons    map[string]bool              // of those that the guard has seen
}

func (q *Queue) newSieve(selector letter.Selector) *sieve {
	s := &sieve{
		queue:      q,
		selector:   selector,
		twins:      letter.NewTwinFinder(),
		doubts:     map[letter.Doubt]int{},
		twinDoubts: map[letter.Name]letter.Doubt{},
		reasons:    map[string]bool{},
	}
	if selector.List != nil {
		s.list = newListSieve(selector)
	}
	return s
}

// see notes a dead letter, whether or not it is selected.
func (s *sieve) see(dead republish.DeadLetter) {
	s.twins.Remember(dead)
	if s.list != nil && s.selector.Round != nil {
		s.list.see(s.queue.valueOf(dead, s.selector.By))
	}
	if s.onRead != nil {
		s.onRead(dead)
	}
}

// selects reports whether a dead letter meets the conditions of the selector, and passes its list and its guard.
func (s *sieve) selects(dead republish.DeadLetter) bool {
	match := s.selector.Match(s.twins.WithAnswer(dead))
	if match == letter.Unsearched {
		s.unsearched++
	}
	if match != letter.Selected {
		return false
	}

	if s.list != nil && !s.list.selects(dead, s.queue.valueOf(dead, s.selector.By)) {
		return false
	}
	if s.selector.Guard == nil {
		return true
	}

	doubt := s.selector.Guard.Doubt(s.selector, dead)
	s.reasons[dead.Reason] = true
	if doubt != letter.NoDoubt {
		s.countDoubt(dead, doubt)
	}
	return doubt == letter.NoDoubt
}

func (s *sieve) countDoubt(dead republish.DeadLetter, doubt letter.Doubt) {
	key, canHaveTwins := letter.TwinKey(dead)
	if canHaveTwins {
		s.twinDoubts[key] = doubt
	} else {
		s.doubts[doubt]++
	}
}

// report adds what was left out to the result of the pass.
func (s *sieve) report(scan *Scan) {
	scan.Unsearched = s.unsearched
	if s.list != nil {
		scan.List = s.list.report()
	}

	counts := maps.Clone(s.doubts)
	for _, doubt := range s.twinDoubts {
		counts[doubt]++
	}

	var guard letter.Guard
	if s.selector.Guard != nil {
		guard = *s.selector.Guard
	}
	if len(counts) > 0 {
		scan.LeftOut = guard.Explain(counts, slices.Sorted(maps.Keys(s.reasons)))
	}
}
