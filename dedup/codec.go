package dedup

import (
	"encoding/binary"
	"errors"
	"math"

	"rabbitonce/dedup/id"
)

// The stored form of a record, big endian, the same in scripts/protocol.lua:
//
//	head        state 1, first claimed 5, fingerprint 6
//	counters    attempts 2, deferred 2, unknowns 1
//	processing  head, counters, token 16, lease until 5, deadline 5, undo 1 [, previous record]
//	waiting     head, counters, not before 5
//	done        head, at 5, status 2, attempts 1 or counters
//	dead        head, counters, reason 1, dead-id 8, at 5, not before 5
//
// The state is p, w, d or x, in upper case if an outcome was ever unknown. A time is the low 40 bits of Unix milliseconds.
//
// Most records are done, with few attempts and no other counts. Those take 20 bytes, the most that Redis fits into an
// allocation of 40 bytes (48 with allocators that lack this size).
const (
	headSize       = 12
	countersSize   = 5
	processingSize = headSize + countersSize + 27
	waitingSize    = headSize + countersSize + 5
	doneSize       = headSize + 7 + 1
	longDoneSize   = headSize + 7 + countersSize
	deadSize       = headSize + countersSize + 19
)

// errCorrupt means that a value belongs to another program or has an unknown format.
var errCorrupt = errors.New("invalid record; use a separate DEDUP_PREFIX")

const caseBit = 'a' - 'A'

var stateLetters = [...]byte{StateProcessing: 'p', StateWaiting: 'w', StateDone: 'd', StateDead: 'x'}

func appendRecord(b []byte, r *record) []byte {
	letter := stateLetters[r.state]
	if r.everUnknown {
		letter -= caseBit
	}
	b = append(b, letter)
	b = appendTime(b, r.firstClaimed)
	b = appendUint48(b, r.fingerprint)
	if r.state == StateDone {
		b = appendTime(b, r.at)
		b = binary.BigEndian.AppendUint16(b, r.status)
		if r.hasShortCounters() {
			return append(b, byte(r.attempts))
		}
		return appendCounters(b, r)
	}
	b = appendCounters(b, r)
	switch r.state {
	case StateProcessing:
		b = append(b, r.token[:]...)
		b = appendTime(b, r.leaseUntil)
		b = appendTime(b, r.deadline)
		b = append(b, byte(r.undo))
		if r.undo == undoRestore {
			b = appendRecord(b, r.previous)
		}
	case StateWaiting:
		b = appendTime(b, r.notBefore)
	case StateDead:
		b = append(b, byte(r.reason))
		b = append(b, r.deadID[:]...)
		b = appendTime(b, r.at)
		b = appendTime(b, r.notBefore)
	}
	return b
}

// hasShortCounters reports whether the counters of a done record fit into one byte.
func (r *record) hasShortCounters() bool {
	return r.attempts <= math.MaxUint8 && r.deferred == 0 && r.unknowns == 0
}

func appendCounters(b []byte, r *record) []byte {
	b = binary.BigEndian.AppendUint16(b, r.attempts)
	b = binary.BigEndian.AppendUint16(b, r.deferred)
	return append(b, r.unknowns)
}

func (r *record) readCounters(b string) {
	r.attempts, r.deferred, r.unknowns = uint16(readUint(b[:2])), uint16(readUint(b[2:4])), b[4]
}

func appendTime(b []byte, ms int64) []byte {
	return append(b, byte(ms>>32), byte(ms>>24), byte(ms>>16), byte(ms>>8), byte(ms))
}

func appendUint48[T int64 | id.Fingerprint](b []byte, n T) []byte {
	return binary.BigEndian.AppendUint32(append(b, byte(n>>40), byte(n>>32)), uint32(n))
}

// readUint decodes all of b as a big-endian number.
func readUint(b string) (n int64) {
	for i := range len(b) {
		n = n<<8 | int64(b[i])
	}
	return n
}

// readTime returns the time nearest to now that has the stored low 40 bits. That is correct for 17 years in both directions.
func readTime(b string, now int64) int64 {
	const unused = 64 - 40
	return now + (readUint(b[:5])-now)<<unused>>unused // the shift back extends the sign
}

// parseRecord reads the stored form; anything else is errCorrupt.
func parseRecord(text string, now int64) (*record, error) {
	r, err := parseFlat(text, now)
	if err != nil || r.state != StateProcessing {
		return r, err
	}
	rest := text[processingSize:]
	if r.undo != undoRestore {
		if r.undo > undoNone || rest != "" {
			return nil, errCorrupt
		}
		return r, nil
	}
	if r.previous, err = parseFlat(rest, now); err != nil {
		return nil, err
	}
	nested := r.previous.state == StateProcessing
	if nested && (r.previous.undo != undoNone || len(rest) != processingSize) {
		return nil, errCorrupt
	}
	return r, nil
}

// parseFlat reads a record without its previous record.
func parseFlat(text string, now int64) (*record, error) {
	if len(text) < headSize+countersSize {
		return nil, errCorrupt
	}
	r := &record{everUnknown: text[0] < 'a', firstClaimed: readTime(text[1:], now)}
	r.fingerprint = id.Fingerprint(readUint(text[6:headSize]))
	body := text[headSize+countersSize:]
	switch letter := text[0] | caseBit; {
	case letter == 'p' && len(text) >= processingSize:
		r.state = StateProcessing
		copy(r.token[:], body)
		r.leaseUntil = readTime(body[16:], now)
		r.deadline = readTime(body[21:], now)
		r.undo = undo(body[26])
	case letter == 'w' && len(text) == waitingSize:
		r.state = StateWaiting
		r.notBefore = readTime(body, now)
	case letter == 'd':
		return parseDone(r, text[headSize:], now)
	case letter == 'x' && len(text) == deadSize:
		r.state = StateDead
		r.reason = Reason(body[0])
		copy(r.deadID[:], body[1:])
		r.at = readTime(body[9:], now)
		r.notBefore = readTime(body[14:], now)
	default:
		return nil, errCorrupt
	}
	r.readCounters(text[headSize:])
	return r, nil
}

// parseDone reads what follows a done record's head.
func parseDone(r *record, body string, now int64) (*record, error) {
	switch len(body) {
	case doneSize - headSize:
		r.attempts = uint16(body[7])
	case longDoneSize - headSize:
		if r.readCounters(body[7:]); r.hasShortCounters() {
			return nil, errCorrupt // each record has exactly one encoding
		}
	default:
		return nil, errCorrupt
	}
	r.state = StateDone
	r.at = readTime(body, now)
	r.status = uint16(readUint(body[5:7]))
	return r, nil
}
