package advice

import "maps"

const (
	// windowSize is how many messages back copies are found, at the least.
	windowSize = 2500
	// sampleSize is how many values of a place are remembered for good.
	sampleSize = 1000
	// maxComings is how many times a message and its copies come, at the most: what comes more often is work that comes regularly.
	maxComings = 5
)

// learned is what is known of a place.
type learned struct {
	carried           uint64
	repeats           comings // with the value and the content of an earlier message
	conflicts         comings // with the value of an earlier message, and another content
	often             uint64  // messages whose value had come maxComings times before
	named             uint64  // messages that have an ID of their own there, as far as one message tells
	about             string  // where a message said the same: its order, its customer
	current, previous map[uint64]sighting
	sample            map[uint64]sighting
	mask              uint64 // a value is in the sample when the bits that it has in common with mask are zero
}

// sighting is the latest message with a value.
type sighting struct {
	content uint32 // the lower half of its hash
	comings uint32 // messages that had the value
}

// comings are how many came again.
type comings struct {
	soon uint64 // within the window, where none is missed
	late uint64 // found by the sample, which is another one for each place
}

func (c *comings) count(soon bool) {
	if soon {
		c.soon++
	} else {
		c.late++
	}
}

func (c comings) all() uint64 { return c.soon + c.late }

// beyond tells whether more came again than others: of what was found late, only none among many says something.
func (c comings) beyond(others comings) bool {
	return c.soon > others.soon || c.late >= 8 && others.late == 0
}

func newLearned() *learned {
	return &learned{current: map[uint64]sighting{}, sample: map[uint64]sighting{}}
}

// turn begins the other half of the window.
func (p *learned) turn() { p.previous, p.current = p.current, map[uint64]sighting{} }

func (p *learned) take(value, content uint64) {
	p.carried++
	before, soon := p.current[value]
	if !soon {
		before, soon = p.previous[value]
	}
	again := soon
	if !again {
		before, again = p.sample[value]
	}
	switch {
	case !again:
	case before.content != uint32(content):
		p.conflicts.count(soon)
	default:
		p.repeats.count(soon)
	}
	if before.comings >= maxComings {
		p.often++
	}
	now := sighting{uint32(content), before.comings + 1}
	p.current[value] = now
	if value&p.mask != 0 {
		return
	}
	p.sample[value] = now
	for len(p.sample) > sampleSize {
		p.mask = p.mask<<1 | 1
		maps.DeleteFunc(p.sample, func(v uint64, _ sighting) bool { return v&p.mask != 0 })
	}
}
