package advice

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"rabbitonce/dedup/id"

	"github.com/cespare/xxhash/v2"
)

// Learner looks at the messages of a queue, and counts for each place that could hold an ID how many messages have one there, and
// how many have the one of another message. Every place is compared over the same messages: the latest windowSize to twice as
// many. Beside that a sample of all values is kept for good, which finds a counter that began again.
//
// It needs some 100 KB for each place. Safe for concurrent use.
type Learner struct {
	from id.Sources

	mu       sync.Mutex
	messages uint64
	inWindow int
	contents *learned
	places   map[string]*learned
}

// NewLearner returns a Learner for a queue whose IDs come from these places now.
func NewLearner(from id.Sources) *Learner {
	return &Learner{from: from, contents: newLearned(), places: map[string]*learned{}}
}

// Learn takes in a message that was published: not one that the broker hands out again. It reports whether it is time to say
// something: when there are enough messages, and each time that they have doubled.
func (l *Learner) Learn(e *id.Envelope) (time bool) {
	content := contentOf(e)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages++
	if l.inWindow++; l.inWindow > windowSize {
		l.inWindow = 1
		l.contents.turn()
		for _, p := range l.places {
			p.turn()
		}
	}
	l.contents.take(content, content)
	var message []spot
	places(e, func(place, value string) { message = append(message, spot{place, value, numbersOf(value)}) })
	plain := plainIDs(message)
	for _, s := range message {
		p := l.places[s.place]
		if p == nil {
			if len(l.places) >= maxPlaces {
				continue
			}
			p = newLearned()
			l.places[s.place] = p
		}
		p.take(xxhash.Sum64String(s.value), content)
		if !namedMessage(s.place, plain) {
			continue
		}
		if own, about := isOwnID(s, message, plain); own {
			p.named++
		} else {
			p.about = about
		}
	}
	times := l.messages / enoughMessages
	return l.messages%enoughMessages == 0 && times&(times-1) == 0
}

// contentOf is the hash of what is to be done: the body, and what says how it is meant. Placed and paid can have the same body.
func contentOf(e *id.Envelope) uint64 {
	hash := xxhash.New()
	add := func(text string) { _, _ = hash.WriteString(text + "\x00") }
	add(e.Exchange)
	add(e.RoutingKey)
	add(e.Type)
	for _, name := range sortedNames(e.Headers) {
		if namesKind(name) {
			text, _ := id.HeaderText(e.Headers[name])
			add(text)
		}
	}
	_, _ = hash.Write(e.Body)
	return hash.Sum64()
}

// Advice says what was learned so far. A header or field that fewer than half of the messages have is left out: it is no ID, and its
// name may be data, where publishers use IDs or addresses as keys.
func (l *Learner) Advice() Advice {
	l.mu.Lock()
	defer l.mu.Unlock()
	facts := make([]PlaceFacts, 0, len(l.places))
	for _, place := range slices.Sorted(maps.Keys(l.places)) {
		p := l.places[place]
		if strings.Contains(place, ":") && 2*p.carried < l.messages {
			continue
		}
		facts = append(facts, PlaceFacts{
			Place: place, Carried: p.carried, Repeats: p.repeats.all(), Conflicts: p.conflicts.all(),
			names: p.named == l.messages, about: p.about, often: p.often,
			again: comings{p.repeats.soon + p.conflicts.soon, p.repeats.late + p.conflicts.late},
		})
	}
	return advise(l.messages, l.contents.repeats, facts, l.from)
}

func sortedNames(m map[string]any) []string { return slices.Sorted(maps.Keys(m)) }
