package dedup

import (
	"encoding/binary"
	"strings"
)

// scriptCommand builds the EVAL or EVALSHA command that runs a batch:
//
//	command script number-of-keys key... (kind payload)...
//
// The arguments of each request are pointers to strings, because putting a string into an any allocates.
func scriptCommand(command, script string, batch []*request) []any {
	const (
		leadingArgs        = 3
		argsPerRequest     = 3
		typicalPayloadSize = 50
	)

	args := make([]any, 0, leadingArgs+argsPerRequest*len(batch))
	args = append(args, command, script, len(batch))

	payloads := make([]byte, 0, typicalPayloadSize*len(batch))
	for _, req := range batch {
		args = append(args, &req.op.key)
		payloads = appendArguments(payloads, &req.op)
		req.payloadEnd = len(payloads)
	}
	assignPayloads(batch, string(payloads))

	for _, req := range batch {
		args = append(args, (*string)(&req.op.kind), &req.payload)
	}
	return args
}

// assignPayloads gives each request its part of the concatenated payloads, up to the request's payloadEnd.
// Sharing one string saves an allocation per request.
func assignPayloads(batch []*request, payloads string) {
	start := 0
	for _, req := range batch {
		req.payload = payloads[start:req.payloadEnd]
		start = req.payloadEnd
	}
}

// appendArguments appends the payload of an operation, as described at the top of scripts/protocol.lua.
func appendArguments(buf []byte, op *operation) []byte {
	switch op.kind {
	case opSucceed:
		buf = appendUint48(buf, op.retention)
		buf = appendUint48(buf, op.fingerprint)
		return binary.BigEndian.AppendUint16(buf, op.status)

	case opDeleteDead:
		return append(buf, op.deadID[:]...)

	case opForget:
		return append(buf, op.expected...)

	case opHasten:
		buf = appendTime(buf, op.ownWait.firstClaimed)
		return binary.BigEndian.AppendUint16(buf, op.ownWait.attempt)

	case opRead:
		return buf

	case opMemo:
		buf = appendUint48(buf, op.retention)
		buf = append(buf, byte(op.memo.mode), byte(len(op.memo.expected)))
		buf = append(buf, op.memo.expected...)
		return append(buf, op.memo.text...)

	default:
		return appendTokenArguments(buf, op)
	}
}

// appendTokenArguments appends the payload of an operation that has a token. All these payloads begin with the token
// and the retention. opClear and opRelease have nothing else.
func appendTokenArguments(buf []byte, op *operation) []byte {
	buf = append(buf, op.token[:]...)
	buf = appendUint48(buf, op.retention)

	switch op.kind {
	case opClaim:
		buf = appendUint48(buf, op.fingerprint)
		buf = append(buf, boolByte(op.compare))
		buf = appendUint48(buf, op.lease)
		buf = appendUint48(buf, op.deadline)
		if op.hasDeadID {
			buf = append(buf, op.deadID[:]...)
		}

	case opRenew:
		buf = appendUint48(buf, op.lease)

	case opExtend:
		buf = appendUint48(buf, op.lease)
		buf = appendUint48(buf, op.workMax)

	case opFinish:
		buf = append(buf, op.deadID[:]...)
		buf = binary.BigEndian.AppendUint16(buf, op.status)

	case opWait:
		buf = appendUint48(buf, op.delay)
		buf = append(buf, byte(op.class))

	case opMarkDead:
		buf = append(buf, byte(op.reason), boolByte(op.unknown))
		buf = append(buf, op.deadID[:]...)
	}

	return buf
}

func boolByte(value bool) byte {
	if value {
		return 1
	}
	return 0
}

// readReply returns the result of the i-th operation of one script call. The script marks an error with "!".
func readReply(replies []any, i int) (reply, error) {
	if i >= len(replies) {
		return reply{}, errCorrupt
	}

	text, _ := replies[i].(string)
	if message, isError := strings.CutPrefix(text, "!"); isError {
		return reply{}, scriptError(message)
	}

	return parseReply(text)
}

// parseReply decodes the script's reply to one operation: a code, the server's clock, and then a memo, a record or
// nothing.
func parseReply(text string) (result reply, err error) {
	const headerSize = 1 + uint48Size
	if len(text) < headerSize {
		return reply{}, errCorrupt
	}

	result.code = replyCode(text[0])
	result.now = readUint(text[1:headerSize])

	body := text[headerSize:]
	if result.code == codeMemo {
		result.memo = body
	} else if body != "" {
		result.record, err = parseRecord(body, result.now)
	}
	return result, err
}
