package dedup

import (
	"strconv"
	"time"

	"rabbitonce/dedup/id"
)

// State is the state of a record.
type State uint8

// The states.
const (
	StateProcessing State = iota + 1 // claimed until the lease ends
	StateWaiting                     // waiting for a retry
	StateDone                        // succeeded
	StateDead                        // dead-lettered
)

func (s State) String() string {
	return enumName("state", s, StateProcessing, "processing", "waiting", "done", "dead")
}

// Reason is why a message was dead-lettered. The numbers are stored in records and must never change.
type Reason uint8

// The reasons.
const (
	ReasonRejected          Reason = 1 // the service rejected the message
	ReasonAttemptsExhausted Reason = 2 // RETRY_MAX_ATTEMPTS was reached
	ReasonMaxAge            Reason = 3 // RETRY_MAX_AGE was reached
	ReasonUnknownOutcome    Reason = 4 // the service may or may not have processed the message
	ReasonMissingID         Reason = 5 // the message has no ID
	ReasonConflict          Reason = 6 // the ID was used with a different body
)

// Reasons lists every reason, in order.
func Reasons() []Reason {
	return []Reason{ReasonRejected, ReasonAttemptsExhausted, ReasonMaxAge, ReasonUnknownOutcome, ReasonMissingID, ReasonConflict}
}

// String returns the name used in headers, logs and metrics, or "reason-N" for a number from a newer version.
func (r Reason) String() string {
	return enumName("reason", r, ReasonRejected, "rejected", "attempts-exhausted", "max-age", "unknown-outcome", "missing-id", "conflict")
}

// ParseReason is the inverse of Reason.String.
func ParseReason(text string) (Reason, bool) {
	for _, r := range Reasons() {
		if r.String() == text {
			return r, true
		}
	}
	return 0, false
}

// enumName returns the name of value, given the names of the values from first on, or "kind-N" if it has none.
func enumName[T ~uint8](kind string, value, first T, names ...string) string {
	if value >= first && int(value-first) < len(names) {
		return names[value-first]
	}
	return kind + "-" + strconv.Itoa(int(value))
}

// Record is what the store knows about one ID. Times refer to the store's clock. Fields of other states are zero.
type Record struct {
	State       State
	EverUnknown bool // some attempt had an unknown outcome; survives a redrive

	Attempts int // claims that may have led to an HTTP request, including the current one
	Deferred int // attempts that the service deferred
	Unknown  int // attempts with an unknown outcome

	FirstClaimed time.Time
	Fingerprint  id.Fingerprint

	LeaseUntil time.Time // processing
	Deadline   time.Time // processing: when the HTTP request has certainly ended
	NotBefore  time.Time // waiting: when the retry is due; dead: when a redrive may reopen the record
	At         time.Time // done, dead: when the state was reached
	Status     int       // done: the HTTP status; 0 if unknown
	Reason     Reason    // dead
	DeadID     string    // dead: 16 hexadecimal digits
}

// BusyUntil is when a processing record may be taken over. Both the lease and the deadline must have passed, because the
// service may still be working on the request of a holder that crashed.
func (r Record) BusyUntil() time.Time {
	if r.Deadline.After(r.LeaseUntil) {
		return r.Deadline
	}
	return r.LeaseUntil
}

// record is the protocol's form of a Record, with times in milliseconds and counters in their stored width.
// It has many fields because it covers the stored forms of all four states.
type record struct {
	state        State
	everUnknown  bool
	attempts     uint16
	deferred     uint16
	unknowns     uint8
	firstClaimed int64
	fingerprint  id.Fingerprint

	token      Token   // processing
	leaseUntil int64   // processing
	deadline   int64   // processing
	undo       undo    // processing
	previous   *record // processing with undoRestore: the record before the claim
	notBefore  int64   // waiting, dead
	at         int64   // done, dead
	status     uint16  // done
	reason     Reason  // dead
	deadID     deadID  // dead
}

// undo says what releasing a processing record does.
type undo uint8

const (
	undoDelete  undo = 0 // delete the record, which the claim created
	undoRestore undo = 1 // restore the previous record
	undoNone    undo = 2 // nothing: a takeover discarded the previous record
)

// withoutUndo returns the copy that the next claim keeps as its previous record. Undos never nest: the holder of a record
// that was taken over has lost its lease and has nothing to release.
func (r *record) withoutUndo() *record {
	copied := *r
	if r.state == StateProcessing {
		copied.undo, copied.previous = undoNone, nil
	}
	return &copied
}

// createdByClaim returns when the current claim created the record, or 0 if the record existed before.
func (r *record) createdByClaim() int64 {
	if r.undo == undoDelete {
		return r.firstClaimed
	}
	return 0
}

// busyUntil is Record.BusyUntil in milliseconds.
func (r *record) busyUntil() int64 { return max(r.leaseUntil, r.deadline) }

func (r *record) export() Record {
	out := Record{
		State: r.state, EverUnknown: r.everUnknown,
		Attempts: int(r.attempts), Deferred: int(r.deferred), Unknown: int(r.unknowns),
		FirstClaimed: time.UnixMilli(r.firstClaimed), Fingerprint: r.fingerprint,
	}
	switch r.state {
	case StateProcessing:
		out.LeaseUntil, out.Deadline = time.UnixMilli(r.leaseUntil), time.UnixMilli(r.deadline)
	case StateWaiting:
		out.NotBefore = time.UnixMilli(r.notBefore)
	case StateDone:
		out.At, out.Status = time.UnixMilli(r.at), int(r.status)
	case StateDead:
		out.At, out.NotBefore = time.UnixMilli(r.at), time.UnixMilli(r.notBefore)
		out.Reason, out.DeadID = r.reason, r.deadID.String()
	}
	return out
}
