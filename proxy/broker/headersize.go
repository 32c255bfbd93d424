package broker

import (
	"encoding/binary"
	"slices"
)

// What the AMQP library allocates for a header beyond its bytes on the wire. A table of many short fields grows tenfold and more.
const (
	fieldOverhead = 96
	tableOverhead = 352
)

// withoutHeaders returns a content header with only those headers that a session needs of a delivery that it does not process.
func withoutHeaders(payload []byte) []byte {
	at, ok := headersAt(payload)
	if at == 0 || !ok {
		return payload
	}
	table, after, ok := cutLongString(payload[at:])
	var kept []byte
	for ok && len(table) > 0 {
		var rest []byte
		value, _ := skipShortString(table)
		if rest, ok = translateValue(value, 0, new(int64)); !ok {
			break
		}
		if name := string(table[1 : len(table)-len(value)]); (name == deliveryCountHeader || name == StreamOffset) && fixedSizes[value[0]] > 0 {
			kept = append(kept, table[:len(table)-len(rest)]...)
		}
		table = rest
	}
	if !ok {
		return payload
	}
	return slices.Concat(payload[:at], binary.BigEndian.AppendUint32(nil, uint32(len(kept))), kept, after)
}
