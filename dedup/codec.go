package dedup

import (
	"encoding/binary"
	"errors"
	"math"

	"rabbitonce/dedup/id"
)

// The encoding of a record, big endian, the same in scripts/protocol.lua:
//
//	head        state 1, first claimed 5, fingerprint 6
//	counters    attempts 2, deferred 2, unknowns 1
//	processing  head, counters, token 16, lease until 5, deadline 5, undo 1 [, previous record]
//	waiting     head, counters, not before 5
//	done        head, at 5, status 2, attempts 1 or counters
//	dead        head, counters, reason 1, dead-id 8, at 5, not before 5
//
// The state is p, w, d or x, in upper case if an outcome was ever unknown. A time is the low 40 bits of Unix
// milliseconds. The status can also hold the kind of the message: see success.go.
//
// Most records are done, with few attempts and no other counts. Those take 20 bytes, the most that Redis fits into an
// allocation of 40 bytes (48 with allocators that lack this size).
const (
	headSize       = 1 + timeSize + uint48Size
	countersSize   = 5
	processingSize = undoOffset + 1 // without the previous record
	waitingSize    = stateFieldsOffset + timeSize
	doneSize       = doneCountersOffset + 1
	longDoneSize   = doneCountersOffset + countersSize
	deadSize       = deadNotBeforeOffset + timeSize
)

// The sizes of fields, in bytes.
const (
	timeSize   = 5
	uint48Size = 6 // a fingerprint, and the durations and the clock of the script
	statusSize = 2
	tokenSize  = len(Token{})
	deadIDSize = len(deadID{})
)

// The offsets of fields from the beginning of the record.
const (
	firstClaimedOffset = 1
	fingerprintOffset  = firstClaimedOffset + timeSize
	stateFieldsOffset  = headSize + countersSize // in every state but done

	tokenOffset      = stateFieldsOffset
	leaseUntilOffset = tokenOffset + tokenSize
	deadlineOffset   = leaseUntilOffset + timeSize
	undoOffset       = deadlineOffset + timeSize

	doneAtOffset       = headSize
	statusOffset       = doneAtOffset + timeSize
	doneCountersOffset = statusOffset + statusSize

	reasonOffset        = stateFieldsOffset
	deadIDOffset        = reasonOffset + 1
	deadAtOffset        = deadIDOffset + deadIDSize
	deadNotBeforeOffset = deadAtOffset + timeSize
)

// The first byte of a record.
const (
	tagProcessing = 'p'
	tagWaiting    = 'w'
	tagDone       = 'd'
	tagDead       = 'x'

	lowerCaseBit = 'a' - 'A' // cleared if an outcome was ever unknown
)

var tagByState = [...]byte{
	StateProcessing: tagProcessing,
	StateWaiting:    tagWaiting,
	StateDone:       tagDone,
	StateDead:       tagDead,
}

// errCorrupt means that a value belongs to another program or has an unknown format.
var errCorrupt = errors.New("invalid record; use a separate DEDUP_PREFIX")

// encode returns the bytes that are stored for the record.
func (r *record) encode() string { return string(appendRecord(nil, r)) }

// appendRecord appends the encoding of a record to buf.
func appendRecord(buf []byte, rec *record) []byte {
	tag := tagByState[rec.state]
	if rec.everUnknown {
		tag -= lowerCaseBit // to upper case
	}

	buf = append(buf, tag)
	buf = appendTime(buf, rec.firstClaimed)
	buf = appendUint48(buf, rec.fingerprint)

	switch rec.state {
	case StateProcessing:
		buf = appendCounters(buf, rec)
		buf = append(buf, rec.token[:]...)
		buf = appendTime(buf, rec.leaseUntil)
		buf = appendTime(buf, rec.deadline)
		buf = append(buf, byte(rec.undo))
		if rec.undo == undoRestore {
			buf = appendRecord(buf, rec.previous)
		}

	case StateWaiting:
		buf = appendCounters(buf, rec)
		buf = appendTime(buf, rec.notBefore)

	case StateDone:
		buf = appendTime(buf, rec.at)
		buf = binary.BigEndian.AppendUint16(buf, rec.status)
		if rec.hasShortCounters() {
			buf = append(buf, byte(rec.attempts))
		} else {
			buf = appendCounters(buf, rec)
		}

	case StateDead:
		buf = appendCounters(buf, rec)
		buf = append(buf, byte(rec.reason))
		buf = append(buf, rec.deadID[:]...)
		buf = appendTime(buf, rec.at)
		buf = appendTime(buf, rec.notBefore)
	}

	return buf
}

// hasShortCounters reports whether the counters of a done record fit into one byte.
func (r *record) hasShortCounters() bool {
	return r.attempts <= math.MaxUint8 && r.deferred == 0 && r.unknowns == 0
}

// appendCounters appends the record's three counters in their full width.
func appendCounters(buf []byte, rec *record) []byte {
	buf = binary.BigEndian.AppendUint16(buf, rec.attempts)
	buf = binary.BigEndian.AppendUint16(buf, rec.deferred)
	return append(buf, rec.unknowns)
}

// appendTime appends the low 40 bits of a time in Unix milliseconds, big endian.
func appendTime(buf []byte, millis int64) []byte {
	return append(buf, byte(millis>>32), byte(millis>>24), byte(millis>>16), byte(millis>>8), byte(millis))
}

// appendUint48 appends the low 48 bits of a number, big endian.
func appendUint48[T int64 | id.Fingerprint](buf []byte, number T) []byte {
	buf = append(buf, byte(number>>40), byte(number>>32))
	return binary.BigEndian.AppendUint32(buf, uint32(number))
}

// parse decodes the value that a backend has read. It returns a nil record if the key was not found.
func (r rawRecord) parse() (*record, error) {
	if !r.found {
		return nil, nil
	}
	return parseRecord(r.value, r.now)
}

// parseRecord decodes a stored record, and returns errCorrupt for any other data.
// now is the store's clock, which supplies the high bits of the record's times.
func parseRecord(data string, now int64) (*record, error) {
	rec, err := parseWithoutPrevious(data, now)
	if err != nil {
		return nil, err
	}
	if rec.state != StateProcessing {
		return rec, nil
	}

	// Only a claim that can restore its previous record is followed by more data.
	rest := data[processingSize:]
	if rec.undo == undoRestore {
		rec.previous, err = parsePrevious(rest, now)
		if err != nil {
			return nil, err
		}
		return rec, nil
	}

	validUndo := rec.undo == undoDelete || rec.undo == undoNone
	if !validUndo || rest != "" {
		return nil, errCorrupt
	}
	return rec, nil
}

// parsePrevious decodes the record that a claim has replaced. Only the latest claim can be undone, so the replaced
// record must not have an undo or a previous record of its own.
func parsePrevious(data string, now int64) (*record, error) {
	previous, err := parseWithoutPrevious(data, now)
	if err != nil {
		return nil, err
	}

	if previous.state == StateProcessing {
		nested := previous.undo != undoNone || len(data) != processingSize
		if nested {
			return nil, errCorrupt
		}
	}
	return previous, nil
}

// parseWithoutPrevious decodes one record. It ignores the previous record that may follow a processing record.
func parseWithoutPrevious(data string, now int64) (*record, error) {
	if len(data) < headSize+countersSize {
		return nil, errCorrupt
	}

	tag := data[0] | lowerCaseBit // the state's letter, in lower case
	isUpperCase := data[0] < 'a'  // upper case marks a record that has had an unknown outcome
	rec := &record{
		everUnknown:  isUpperCase,
		firstClaimed: readTime(data[firstClaimedOffset:], now),
		fingerprint:  id.Fingerprint(readUint(data[fingerprintOffset:headSize])),
	}

	switch {
	case tag == tagDone:
		return parseDone(rec, data, now)

	case tag == tagProcessing && len(data) >= processingSize:
		rec.state = StateProcessing
		copy(rec.token[:], data[tokenOffset:])
		rec.leaseUntil = readTime(data[leaseUntilOffset:], now)
		rec.deadline = readTime(data[deadlineOffset:], now)
		rec.undo = undo(data[undoOffset])

	case tag == tagWaiting && len(data) == waitingSize:
		rec.state = StateWaiting
		rec.notBefore = readTime(data[stateFieldsOffset:], now)

	case tag == tagDead && len(data) == deadSize:
		rec.state = StateDead
		rec.reason = Reason(data[reasonOffset])
		copy(rec.deadID[:], data[deadIDOffset:])
		rec.at = readTime(data[deadAtOffset:], now)
		rec.notBefore = readTime(data[deadNotBeforeOffset:], now)

	default:
		return nil, errCorrupt
	}

	rec.readCounters(data[headSize:])
	return rec, nil
}

// parseDone completes rec, whose head is decoded already, with the fields of a done record.
// The length of the data shows whether it has all counters, or only the attempts in one byte.
func parseDone(rec *record, data string, now int64) (*record, error) {
	switch len(data) {
	case doneSize:
		rec.attempts = uint16(data[doneCountersOffset])
	case longDoneSize:
		rec.readCounters(data[doneCountersOffset:])
		if rec.hasShortCounters() {
			return nil, errCorrupt // each record has exactly one encoding
		}
	default:
		return nil, errCorrupt
	}

	rec.state = StateDone
	rec.at = readTime(data[doneAtOffset:], now)
	rec.status = uint16(readUint(data[statusOffset : statusOffset+statusSize]))
	return rec, nil
}

// readCounters sets the record's counters from the beginning of data. It is the inverse of appendCounters.
func (r *record) readCounters(data string) {
	r.attempts = uint16(readUint(data[:2]))
	r.deferred = uint16(readUint(data[2:4]))
	r.unknowns = data[4]
}

// readUint decodes all of data as a big-endian number.
func readUint(data string) (number int64) {
	for i := range len(data) {
		number = number<<8 | int64(data[i])
	}
	return number
}

// readTime decodes the time at the beginning of data. Only its low 40 bits are stored, so the result is the time
// nearest to now that has these bits. That is correct for 17 years in both directions.
func readTime(data string, now int64) int64 {
	const unusedBits = 64 - 40

	// Take the difference as a signed 40-bit number: shifting left drops the high bits, and shifting back extends
	// the sign.
	difference := readUint(data[:timeSize]) - now
	return now + (difference<<unusedBits)>>unusedBits
}
