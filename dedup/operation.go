package dedup

import (
	"fmt"
	"time"

	"rabbitonce/dedup/id"
)

// opKind names an operation in the script's arguments, in metrics and in errors.
type opKind string

const (
	opClaim      opKind = "claim"   // asks for the right to process an ID
	opRenew      opKind = "renew"   // extends the holder's lease
	opSucceed    opKind = "succeed" // records a success, without a token
	opWait       opKind = "wait"    // ends the claim and schedules a retry
	opMarkDead   opKind = "bury"    // ends the claim and marks the ID dead
	opRelease    opKind = "release" // undoes the claim
	opClear      opKind = "clear"   // resets the unknown outcomes
	opDeleteDead opKind = "undead"  // deletes a dead record
	opForget     opKind = "forget"  // deletes the record that an operator saw
	opHasten     opKind = "hasten"  // makes a retry due now
	opExtend     opKind = "extend"  // extends a job's lease
	opFinish     opKind = "finish"  // records a job's success
	opRead       opKind = "read"    // returns the record
	opMemo       opKind = "memo"    // reads or changes a memo
)

// opKinds lists every kind of operation.
func opKinds() []opKind {
	return []opKind{
		opClaim, opRenew, opSucceed, opWait, opMarkDead, opRelease, opClear,
		opDeleteDead, opForget, opHasten, opExtend, opFinish, opRead, opMemo,
	}
}

// operation is one step of the protocol, with durations in milliseconds. It has many fields because it holds the
// arguments of every kind, which saves an allocation per operation. scripts/protocol.lua lists the arguments of each
// kind.
type operation struct {
	kind        opKind
	key         string
	token       Token
	fingerprint id.Fingerprint // opClaim, opSucceed
	compare     bool           // opClaim: another fingerprint is a conflict
	lease       int64          // opClaim, opRenew, opExtend: the length of the lease
	deadline    int64          // opClaim: from now until the HTTP request has certainly ended
	workMax     int64          // opExtend: how far the lease may reach beyond the deadline
	retention   int64          // how long the key lives after a write
	delay       int64          // opWait: until the retry is due
	class       WaitClass      // opWait
	status      uint16         // opSucceed, opFinish: see Success.statusField
	reason      Reason         // opMarkDead
	unknown     bool           // opMarkDead: the attempt's outcome is unknown
	deadID      deadID         // opClaim, opMarkDead, opDeleteDead, opFinish
	hasDeadID   bool           // opClaim: deadID is set
	expected    string         // opForget: the stored bytes to delete
	ownWait     WaitID         // opHasten: a wait that may be shortened
	created     int64          // opSucceed: when our claim created the record; 0 if it may have changed since
	memo        *memoChange    // opMemo

	// waitForReplicas makes the operation fail unless DEDUP_WAIT_REPLICAS confirm the write. A claim does not need
	// this, because its holder notices when the claim is lost.
	waitForReplicas bool
}

// wrapError names the operation in an error, and adds ErrForeignRecord where it applies. It returns nil for nil.
func (op *operation) wrapError(err error) error {
	if isForeign(err) {
		err = fmt.Errorf("key %q: %w: %w", op.key, ErrForeignRecord, err)
	}
	return wrap(string(op.kind), err)
}

// milliseconds converts a duration for an operation. It rounds up, so that a positive duration stays positive, and
// clamps the result to the range of a record's times.
func milliseconds(duration time.Duration) int64 {
	capped := min(duration, maxRetention)
	roundedUp := (capped + time.Millisecond - 1).Milliseconds()
	return max(0, roundedUp)
}

// retentionMillis converts a retention to milliseconds. The result is at least 1, so that every key expires.
func retentionMillis(retention time.Duration) int64 { return max(1, milliseconds(retention)) }

// replyCode says how an operation ended. In Redis it is the first byte of the script's reply.
type replyCode byte

const (
	codeClaimed  replyCode = 'c'
	codeDone     replyCode = 'd'
	codeBusy     replyCode = 'b'
	codeWaiting  replyCode = 'w'
	codeDead     replyCode = 'x'
	codeConflict replyCode = 'k'
	codeApplied  replyCode = 'a'
	codeNotOurs  replyCode = 'n'
	codeMemo     replyCode = 'm'
)

// verdictByCode gives the meaning of a reply to a claim, or 0 for an unexpected code.
var verdictByCode = [256]Verdict{
	codeClaimed:  Claimed,
	codeDone:     Done,
	codeBusy:     Busy,
	codeWaiting:  Waiting,
	codeDead:     Dead,
	codeConflict: Conflict,
}

// settlementByCode gives the meaning of a reply to any other operation on a record, or 0 for an unexpected code.
var settlementByCode = [256]Settlement{
	codeApplied: Applied,
	codeDone:    FoundDone,
	codeNotOurs: NotOurs,
}

// reply is the result of an operation.
type reply struct {
	code   replyCode
	now    int64   // the store's clock
	record *record // after the operation; nil if there is none
	memo   string  // before the operation

	remembered bool // a claim was granted as new, although this process remembers a record of its key

	sentAt time.Time // by the local clock, when the operation left the batcher's queue
}

// settlement translates the reply's code. kind names the operation in the error for an unexpected code.
func (r reply) settlement(kind opKind) (Settlement, error) {
	settlement := settlementByCode[r.code]
	if settlement == 0 {
		return 0, fmt.Errorf("%s: unexpected reply %q", kind, r.code)
	}
	return settlement, nil
}
