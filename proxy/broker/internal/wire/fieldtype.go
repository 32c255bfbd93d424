package wire

import "encoding/binary"

// Header fields of type L are rewritten to type l while reading. Both are signed 64-bit integers
// (https://www.rabbitmq.com/amqp-0-9-1-errata#section_3). py-amqp (Celery, Kombu) writes L for large numbers, RabbitMQ 3.x
// passes it on, and the AMQP library closes the whole connection when it reads one.

const (
	// MaxNesting and MaxElements limit tables and arrays, as in the library.
	MaxNesting, MaxElements = 32, 8192

	flagsAt = 12 // in a content header, after the size of the body

	// What the AMQP library allocates for a header beyond its bytes on the wire. A table of many short fields grows up to fortyfold.
	fieldOverhead, tableOverhead = 96, 352
)

// translateProperties rewrites the header table of a content header in place. It estimates the memory of the decoded table, and
// reports false for one that the library would refuse.
func translateProperties(payload []byte) (size int64, ok bool) {
	at, ok := headersAt(payload)
	if at == 0 || !ok {
		return 0, ok
	}
	table, _, ok := cutLongString(payload[at:])
	size = int64(len(table))
	ok = ok && translateFields(table, true, 0, &size)
	return size, ok
}

// headersAt finds the header table in a content header, or returns 0. Two optional properties precede it
// (https://www.rabbitmq.com/resources/specs/amqp0-9-1.pdf, 4.2.6.1).
func headersAt(payload []byte) (at int, ok bool) {
	const moreFlags = 1
	const hasType, hasEncoding, hasHeaders = 1 << 15, 1 << 14, 1 << 13
	if len(payload) < flagsAt+2 {
		return 0, true
	}
	flags := binary.BigEndian.Uint16(payload[flagsAt:])
	if flags&hasHeaders == 0 || flags&moreFlags != 0 {
		return 0, true
	}
	rest, ok := payload[flagsAt+2:], true
	for _, before := range []uint16{hasType, hasEncoding} {
		if ok && flags&before != 0 {
			rest, ok = skipShortString(rest)
		}
	}
	return len(payload) - len(rest), ok
}

// translateFields translates the content of a table (named) or an array, and reports whether the library can decode it.
// It adds the overhead of decoding to size.
func translateFields(b []byte, named bool, depth int, size *int64) bool {
	if named {
		*size += tableOverhead
	}
	ok := depth <= MaxNesting
	for n := 0; ok && len(b) > 0 && n < MaxElements; n++ {
		if named {
			b, _ = skipShortString(b) // nil if malformed, which translateValue refuses
		}
		*size += fieldOverhead
		b, ok = translateValue(b, depth, size)
	}
	return ok && len(b) == 0
}

// translateValue translates the first value in b and returns what follows it.
func translateValue(b []byte, depth int, size *int64) (rest []byte, ok bool) {
	if len(b) == 0 {
		return nil, false
	}
	kind := b[0]
	switch kind {
	case 'L':
		b[0] = 'l'
	case 'S', 'x':
		_, rest, ok = cutLongString(b[1:])
		return rest, ok
	case 'A', 'F':
		inner, rest, ok := cutLongString(b[1:])
		return rest, ok && translateFields(inner, kind == 'F', depth+1, size)
	}
	length := int(fixedSizes[kind])
	if length == 0 || len(b) < length {
		return nil, false
	}
	return b[length:], true
}

// fixedSizes has the size of each fixed-size field type, including the type byte.
var fixedSizes = [256]uint8{
	'V': 1, 't': 2, 'b': 2, 'B': 2, 's': 3, 'u': 3, 'I': 5, 'i': 5, 'f': 5, 'D': 6, 'l': 9, 'L': 9, 'd': 9, 'T': 9,
}

func skipShortString(b []byte) (rest []byte, ok bool) {
	if len(b) == 0 || len(b) < 1+int(b[0]) {
		return nil, false
	}
	return b[1+int(b[0]):], true
}

// cutLongString splits off a block that starts with its length in four bytes.
func cutLongString(b []byte) (inner, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	size := binary.BigEndian.Uint32(b)
	if uint64(size) > uint64(len(b)-4) {
		return nil, nil, false
	}
	return b[4 : 4+size], b[4+size:], true
}
