package advice

import (
	"cmp"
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

// Learner collects statistics on the places of a queue's messages, in about 100 KB per place. It is safe for concurrent
// use.
type Learner struct {
	configured id.Sources // DEDUP_ID_FROM
	started    time.Time

	mu       sync.Mutex
	messages uint64
	contents *placeStats // with the content hash as the value
	ids      *placeStats // with what DEDUP_ID_FROM finds as the value
	places   map[string]*placeStats
	retries  []*retryStats // for each of retryFormats that was seen
}

// NewLearner returns a Learner for a queue with the given DEDUP_ID_FROM.
func NewLearner(from id.Sources) *Learner {
	return &Learner{
		configured: from,
		ids:        newPlaceStats(),
		started:    time.Now(),
		contents:   newPlaceStats(),
		places:     map[string]*placeStats{},
	}
}

// Learn counts a message, which must not be a redelivery. It reports whether advice is due:
// when there are enough messages, and whenever their number has doubled since.
func (l *Learner) Learn(e *id.Envelope) (due bool) {
	content := contentHash(e)
	fields := fieldsOf(e)
	joined := joinedFieldsOf(e, fields)
	frameworkPlaces := frameworkIDPlaces(fields)

	found, hasID := l.configured.Identify(*e)

	format := retryFormatOf(e)
	if format != nil {
		content = format.withCounters(content, e)
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	if l.messages%windowSize == 0 {
		l.rotateWindowsLocked()
	}
	l.messages++

	minute := uint16(time.Since(l.started) / time.Minute)

	// To count repeated content, treat it as one more place, whose value is the content itself.
	l.contents.add(content, content, minute)
	if hasID {
		l.ids.add(xxhash.Sum64String(found.Source+"\x00"+found.Value), content, minute)
	}

	for _, field := range fields {
		stats := l.trackPlaceLocked(field.place)
		if stats == nil {
			continue
		}

		stats.add(xxhash.Sum64String(field.value), content, minute)
		if hasMessageIDName(field.place, frameworkPlaces) {
			own, overlaps := isOwnID(field, fields, frameworkPlaces)
			if own {
				stats.ownIDs++
			} else {
				stats.overlaps = overlaps
			}
		}
	}

	for _, field := range joined {
		if stats := l.trackPlaceLocked(field.place); stats != nil {
			stats.base = field.base
			stats.add(xxhash.Sum64String(field.value), content, minute)
		}
	}

	if format != nil {
		l.trackFormatLocked(format).add(e, fields, content, minute)
	}

	return l.messages%minMessages == 0 && isPowerOfTwo(l.messages/minMessages)
}

func isPowerOfTwo(n uint64) bool { return bits.OnesCount64(n) == 1 }

// rotateWindowsLocked rotates the windows of all places at once, so that their counts are comparable.
func (l *Learner) rotateWindowsLocked() {
	l.contents.rotateWindow()
	l.ids.rotateWindow()
	for _, stats := range l.places {
		stats.rotateWindow()
	}
	for _, stats := range l.retries {
		stats.ids.rotateWindow()
	}
}

// trackPlaceLocked returns the statistics of a place, and creates them if needed.
// It returns nil for a new place once maxPlaces are tracked.
func (l *Learner) trackPlaceLocked(place string) *placeStats {
	stats := l.places[place]
	if stats == nil && len(l.places) < maxPlaces {
		stats = newPlaceStats()
		l.places[place] = stats
	}
	return stats
}

// trackFormatLocked returns the statistics of a format, and creates them if needed.
func (l *Learner) trackFormatLocked(format *retryFormat) *retryStats {
	for _, stats := range l.retries {
		if stats.format == format {
			return stats
		}
	}

	stats := &retryStats{format: format, ids: newPlaceStats()}
	stats.ids.base = format.idPlace
	l.retries = append(l.retries, stats)
	return stats
}

// Advice returns the current advice. It omits headers and JSON fields that fewer than half of the messages have: they
// are not IDs, and their names may be private data if the publisher uses IDs or addresses as keys.
func (l *Learner) Advice() Advice {
	l.mu.Lock()
	defer l.mu.Unlock()

	facts := make([]PlaceFacts, 0, len(l.places))
	for place, stats := range l.places {
		isHeaderOrField := strings.Contains(place, ":")
		inFewerThanHalf := 2*stats.carried < l.messages
		if isHeaderOrField && inFewerThanHalf {
			continue
		}
		facts = append(facts, stats.facts(place, l.messages))
	}
	facts = withoutNeedlessJoins(facts)
	slices.SortFunc(facts, l.comparePlaces)

	var advice Advice
	if len(l.retries) > 0 && l.messages >= minMessages {
		advice = adviseWithRetries(l.messages, l.contents.repeats, facts, l.retries, l.configured.String())
	} else {
		advice = advise(l.messages, l.contents.repeats, facts)
	}

	advice.Text += explainLate(advice.Places, l.configured.First())
	advice.Places = l.withConfiguredLocked(advice.Places)
	return advice
}

// withConfiguredLocked adds DEDUP_ID_FROM to the places, unless it is listed, or its first entry stands for all of it.
func (l *Learner) withConfiguredLocked(places []PlaceFacts) []PlaceFacts {
	configured := l.ids.facts(l.configured.String(), l.messages)
	if configured.Verdict == PlaceOther { // the operator has chosen it, whatever its name
		configured.Verdict = PlaceFits
	}

	isListed := slices.ContainsFunc(places, func(place PlaceFacts) bool {
		return place.Place == configured.Place || place.Place == l.configured.First() && place.Carried == configured.Carried
	})
	if isListed || l.messages == 0 {
		return places
	}
	return append(places, configured)
}

// comparePlaces sorts the best place first: by verdict, then by rank, then the shorter name, then alphabetically.
func (l *Learner) comparePlaces(a, b PlaceFacts) int {
	return cmp.Or(
		cmp.Compare(b.Verdict, a.Verdict), // a higher verdict is better
		cmp.Compare(l.rank(a), l.rank(b)),
		cmp.Compare(len(a.Place), len(b.Place)),
		cmp.Compare(a.Place, b.Place),
	)
}

// rank orders places with the same verdict, lowest first: the current setting, and then the others by how likely they
// are meant for a message ID. Joined places come last, those with the routing key first.
func (l *Learner) rank(place PlaceFacts) int {
	kinds := []string{"message-id", "header", "correlation-id", "json"}

	switch {
	case place.Place == l.configured.First():
		return -1
	case strings.HasPrefix(place.Place, id.PlaceRoutingKey):
		return len(kinds)
	case place.base != "":
		return len(kinds) + 1
	}

	kind, _, _ := strings.Cut(place.Place, ":")
	return slices.Index(kinds, kind)
}
