package dedup

import "encoding/binary"

// arguments returns a whole command: a key for each operation, and a name and a
// text, as scripts/protocol.lua lists them. Pointers, since a string in an any
// is allocated.
func arguments(command, script string, group []*call) []any {
	const usual = 50 // bytes of a text
	args := append(make([]any, 0, 3+3*len(group)), command, script, len(group))
	texts := make([]byte, 0, usual*len(group))
	for _, c := range group {
		args = append(args, &c.op.key)
		texts = appendText(texts, &c.op)
		c.textEnd = len(texts)
	}
	shareTexts(group, string(texts))
	for _, c := range group {
		args = append(args, (*string)(&c.op.word), &c.text)
	}
	return args
}

// shareTexts gives each call its part of the text of its group, up to its textEnd.
func shareTexts(group []*call, all string) {
	from := 0
	for _, c := range group {
		c.text, from = all[from:c.textEnd], c.textEnd
	}
}

// appendText appends an operation as the script reads it.
func appendText(b []byte, op *operation) []byte {
	switch op.word {
	case wordClaim:
		b = appendHolder(b, op)
		b = appendDuration(b, int64(op.fingerprint))
		b = append(b, flag(op.compare))
		b = appendDuration(b, op.lease)
		b = appendDuration(b, op.deadline)
		if op.hasDeadID {
			b = append(b, op.deadID[:]...)
		}
		return b
	case wordSucceed:
		b = appendDuration(b, op.retention)
		b = appendDuration(b, int64(op.fingerprint))
		return binary.BigEndian.AppendUint16(b, op.status)
	case wordRenew:
		return appendDuration(appendHolder(b, op), op.lease)
	case wordWait:
		return append(appendDuration(appendHolder(b, op), op.delay), byte(op.class))
	case wordBury:
		b = append(appendHolder(b, op), byte(op.reason), flag(op.unknown))
		return append(b, op.deadID[:]...)
	case wordClear, wordRelease:
		return appendHolder(b, op)
	case wordForget:
		return append(b, op.expected...)
	default: // wordUndead
		return append(b, op.deadID[:]...)
	}
}

// appendHolder appends what every operation under a claim begins with.
func appendHolder(b []byte, op *operation) []byte {
	return appendDuration(append(b, op.token[:]...), op.retention)
}

func appendDuration(b []byte, ms int64) []byte {
	return binary.BigEndian.AppendUint32(append(b, byte(ms>>40), byte(ms>>32)), uint32(ms))
}

func flag(on bool) byte {
	if on {
		return 1
	}
	return 0
}
