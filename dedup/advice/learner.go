package advice

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"rabbitonce/dedup/id"
)

const (
	windowSize     = 2500 // every repeat within this many messages is found
	sampleSize     = 1000 // values per place that are kept beyond the window, to detect a counter that restarts
	maxOccurrences = 5    // a value that occurs more often suggests a recurring job, not duplicates
	lateMinutes    = 5    // so does a repeat after this long: publishers resend within seconds
)

// Learner collects statistics on the places of a queue's messages, in about 100 KB per place. It is safe for concurrent use.
type Learner struct {
	configured string // the first entry of DEDUP_ID_FROM
	started    time.Time

	mu       sync.Mutex
	messages uint64
	contents *placeStats // with the content hash as the value
	places   map[string]*placeStats
}

// NewLearner returns a Learner for a queue with the given DEDUP_ID_FROM.
func NewLearner(from id.Sources) *Learner {
	return &Learner{configured: from.First(), started: time.Now(), contents: newPlaceStats(), places: map[string]*placeStats{}}
}

// Learn counts a message, which must not be a redelivery. It reports whether advice is due:
// when there are enough messages, and whenever their number has doubled since.
func (l *Learner) Learn(e *id.Envelope) (due bool) {
	content, fields := contentHash(e), fieldsOf(e)
	known := frameworkIDs(fields)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.messages%windowSize == 0 { // for all places at once, so that their counts are comparable
		l.contents.rotateWindow()
		for _, p := range l.places {
			p.rotateWindow()
		}
	}
	l.messages++
	minute := uint16(time.Since(l.started) / time.Minute)
	l.contents.add(content, content, minute)
	for _, f := range fields {
		p := l.places[f.place]
		if p == nil {
			if len(l.places) >= maxPlaces {
				continue
			}
			p = newPlaceStats()
			l.places[f.place] = p
		}
		p.add(xxhash.Sum64String(f.value), content, minute)
		if !hasMessageIDName(f.place, known) {
			continue
		}
		if own, overlaps := isOwnID(f, fields, known); own {
			p.ownIDs++
		} else {
			p.overlaps = overlaps
		}
	}
	return l.messages%minMessages == 0 && bits.OnesCount64(l.messages/minMessages) == 1
}

// Advice returns the current advice. It omits headers and JSON fields that fewer than half of the messages have: they are
// not IDs, and their names may be private data if the publisher uses IDs or addresses as keys.
func (l *Learner) Advice() Advice {
	l.mu.Lock()
	defer l.mu.Unlock()
	facts := make([]PlaceFacts, 0, len(l.places))
	for place, p := range l.places {
		if strings.Contains(place, ":") && 2*p.carried < l.messages {
			continue
		}
		f := PlaceFacts{
			Place: place, Carried: p.carried, Repeats: p.repeats.total(), Conflicts: p.conflicts.total(),
			ownID: p.ownIDs == l.messages, overlaps: p.overlaps, recurring: p.recurring, late: p.late,
			matches: matches{p.repeats.inWindow + p.conflicts.inWindow, p.repeats.inSample + p.conflicts.inSample},
		}
		f.Verdict = f.judge(l.messages)
		facts = append(facts, f)
	}
	slices.SortFunc(facts, func(a, b PlaceFacts) int {
		return cmp.Or(cmp.Compare(b.Verdict, a.Verdict), l.rank(a.Place)-l.rank(b.Place), len(a.Place)-len(b.Place), cmp.Compare(a.Place, b.Place))
	})
	a := advise(l.messages, l.contents.repeats, facts)
	a.Text += explainLate(facts, l.configured)
	return a
}

// rank orders places with the same verdict: first the current setting, then by how likely they are meant for a message ID.
func (l *Learner) rank(place string) int {
	if place == l.configured {
		return -1
	}
	kind, _, _ := strings.Cut(place, ":")
	return slices.Index([]string{"message-id", "header", "correlation-id", "json"}, kind)
}

// placeStats tracks the hashed values of one place.
type placeStats struct {
	carried            uint64
	repeats, conflicts matches // see PlaceFacts
	recurring          bool    // a value occurred more than maxOccurrences times
	late               uint64  // repeats after lateMinutes or more
	ownIDs             uint64  // messages for which isOwnID was true
	overlaps           string  // another place that held a part of the value, such as the customer

	current, previous map[uint64]occurrence // the two halves of the window
	sample            map[uint64]occurrence // the values with value&mask == 0
	mask              uint64
}

type occurrence struct {
	content uint32 // the low half of the content hash of the latest message with the value
	count   uint16 // up to maxOccurrences
	minute  uint16 // of the latest message; wraps after 45 days
}

func newPlaceStats() *placeStats {
	return &placeStats{current: map[uint64]occurrence{}, sample: map[uint64]occurrence{}}
}

func (p *placeStats) rotateWindow() { p.previous, p.current = p.current, map[uint64]occurrence{} }

func (p *placeStats) add(value, content uint64, minute uint16) {
	p.carried++
	recent := cmp.Or(p.current[value], p.previous[value])
	before := cmp.Or(recent, p.sample[value])
	counter := &p.repeats
	if before.content != uint32(content) {
		counter = &p.conflicts
	}
	if recent.count > 0 {
		counter.inWindow++
	} else if before.count > 0 {
		counter.inSample++
	}
	if before.count > 0 && counter == &p.repeats && minute-before.minute >= lateMinutes {
		p.late++
	}
	p.recurring = p.recurring || before.count >= maxOccurrences
	p.current[value] = occurrence{uint32(content), min(before.count+1, maxOccurrences), minute}
	if value&p.mask == 0 {
		p.sample[value] = p.current[value]
	}
	for len(p.sample) > sampleSize {
		p.mask = p.mask<<1 | 1
		maps.DeleteFunc(p.sample, func(v uint64, _ occurrence) bool { return v&p.mask != 0 })
	}
}

// matches counts messages with the value of an earlier message, by where that value was found.
type matches struct{ inWindow, inSample uint64 }

func (m matches) total() uint64 { return m.inWindow + m.inSample }

// exceeds reports whether m is significantly larger. Each place samples different messages, so there only many against none counts.
func (m matches) exceeds(other matches) bool {
	return m.inWindow > other.inWindow || m.inSample >= 8 && other.inSample == 0
}
