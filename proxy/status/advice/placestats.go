package advice

import "maps"

// placeStats tracks the hashed values of one place: all values of recent messages (the window), and a permanent sample
// of older values.
type placeStats struct {
	carried     uint64  // messages with a value in this place
	repeats     matches // messages with the value and the content of an earlier message
	conflicts   matches // messages with the value of an earlier message, but different content
	recurring   bool    // a value occurred more than maxOccurrences times
	lateRepeats uint64  // repeats after lateMinutes or more
	ownIDs      uint64  // messages for which isOwnID was true
	overlaps    string  // another place that held a part of the value, such as the customer
	base        string  // if the place joins a field with the routing key, type or counters: the place of that field

	current    map[uint64]occurrence // the newer half of the window
	previous   map[uint64]occurrence // the older half of the window
	sample     map[uint64]occurrence // the values for which isSampled is true
	sampleMask uint64
}

// occurrence is what is remembered about one value.
type occurrence struct {
	content uint32 // the low half of the content hash of the latest message with the value
	count   uint16 // up to maxOccurrences
	minute  uint16 // of the latest message; wraps after 45 days
}

func newPlaceStats() *placeStats {
	return &placeStats{current: map[uint64]occurrence{}, sample: map[uint64]occurrence{}}
}

// rotateWindow forgets the older half of the window, and starts a new half.
func (p *placeStats) rotateWindow() {
	p.previous = p.current
	p.current = map[uint64]occurrence{}
}

// add counts a message, given the hashes of its value and its content, and the minute in which it arrived.
func (p *placeStats) add(value, content uint64, minute uint16) {
	p.carried++

	earlier, inWindow := p.find(value)
	latest := occurrence{
		content: uint32(content),
		count:   min(earlier.count+1, maxOccurrences),
		minute:  minute,
	}
	seenBefore := earlier.count > 0
	if seenBefore {
		p.countMatch(earlier, latest, inWindow)
	}

	p.current[value] = latest
	if p.isSampled(value) {
		p.sample[value] = latest
		p.shrinkSample()
	}
}

// find returns the latest occurrence of a value from the window, or else from the sample.
// For a value that is in neither, the count is 0.
func (p *placeStats) find(value uint64) (latest occurrence, inWindow bool) {
	if found, ok := p.current[value]; ok {
		return found, true
	}
	if found, ok := p.previous[value]; ok {
		return found, true
	}
	return p.sample[value], false
}

// countMatch counts a value that occurred before: as a repeat if the content is the same, and otherwise as a conflict.
// inWindow says that the earlier occurrence was found in the window, not in the sample.
func (p *placeStats) countMatch(earlier, latest occurrence, inWindow bool) {
	sameContent := latest.content == earlier.content

	counter := &p.conflicts
	if sameContent {
		counter = &p.repeats
	}
	if inWindow {
		counter.inWindow++
	} else {
		counter.inSample++
	}

	if sameContent && latest.minute-earlier.minute >= lateMinutes {
		p.lateRepeats++
	}
	if earlier.count >= maxOccurrences {
		p.recurring = true
	}
}

// isSampled reports whether a hashed value belongs into the sample: all its bits in sampleMask must be 0.
func (p *placeStats) isSampled(value uint64) bool { return value&p.sampleMask == 0 }

// shrinkSample halves the share of values that are sampled until at most sampleSize remain.
func (p *placeStats) shrinkSample() {
	for len(p.sample) > sampleSize {
		p.sampleMask = p.sampleMask<<1 | 1 // one more bit must be 0
		maps.DeleteFunc(p.sample, func(value uint64, _ occurrence) bool { return !p.isSampled(value) })
	}
}

// facts summarises the statistics of a place. messages is the number of all messages that were counted.
func (p *placeStats) facts(place string, messages uint64) PlaceFacts {
	facts := PlaceFacts{
		Place:       place,
		Carried:     p.carried,
		Repeats:     p.repeats.total(),
		Conflicts:   p.conflicts.total(),
		ownID:       p.ownIDs == messages,
		overlaps:    p.overlaps,
		base:        p.base,
		recurring:   p.recurring,
		lateRepeats: p.lateRepeats,
		matches: matches{
			inWindow: p.repeats.inWindow + p.conflicts.inWindow,
			inSample: p.repeats.inSample + p.conflicts.inSample,
		},
	}

	facts.Verdict = facts.classify(messages)
	return facts
}

// matches counts messages with the value of an earlier message, by where that value was found.
type matches struct {
	inWindow uint64
	inSample uint64
}

func (m matches) total() uint64 { return m.inWindow + m.inSample }

// exceeds reports whether m is significantly larger than other. Counts in the window are exact. Each place samples
// different messages, so counts in the sample differ significantly only if m has many and other has none.
func (m matches) exceeds(other matches) bool {
	const many = 8

	if m.inWindow > other.inWindow {
		return true
	}
	return m.inSample >= many && other.inSample == 0
}
