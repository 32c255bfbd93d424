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

// enumName returns the name of an enum's value. names has the names of consecutive values, beginning with first.
// A value without a name gives the kind and the number, such as "state-9".
func enumName[T ~uint8](kind string, value, first T, names ...string) string {
	index := int(value) - int(first)
	if index >= 0 && index < len(names) {
		return names[index]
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

	LeaseUntil time.Time  // processing
	Deadline   time.Time  // processing: when the HTTP request has certainly ended
	NotBefore  time.Time  // waiting: when the retry is due; dead: when a redrive may reopen the record
	At         time.Time  // done, dead: when the state was reached
	Status     int        // done: the HTTP status; 0 if unknown
	Kind       id.KindTag // done: 0 if unknown
	Reason     Reason     // dead
	DeadID     string     // dead: 16 hexadecimal digits
}

// BusyUntil is when a processing record may be taken over. Both the lease and the deadline must have passed, because
// the service may still be working on the request of a holder that crashed.
func (r Record) BusyUntil() time.Time {
	if r.Deadline.After(r.LeaseUntil) {
		return r.Deadline
	}
	return r.LeaseUntil
}

// record is a Record as the protocol uses it, with times in milliseconds and counters in their stored width.
// It has many fields because it covers all four states.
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
	status     uint16  // done: see Success.statusField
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

// withoutUndo returns a copy of the record for the next claim to keep as its previous record. The copy has no previous
// record of its own: a holder that was taken over has lost its lease, and has nothing to release.
func (r *record) withoutUndo() *record {
	copied := *r
	if r.state == StateProcessing {
		copied.undo = undoNone
		copied.previous = nil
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

// export converts the record to the public type. It sets only the fields that belong to the record's state.
func (r *record) export() Record {
	exported := Record{
		State:        r.state,
		EverUnknown:  r.everUnknown,
		Attempts:     int(r.attempts),
		Deferred:     int(r.deferred),
		Unknown:      int(r.unknowns),
		FirstClaimed: time.UnixMilli(r.firstClaimed),
		Fingerprint:  r.fingerprint,
	}

	switch r.state {
	case StateProcessing:
		exported.LeaseUntil = time.UnixMilli(r.leaseUntil)
		exported.Deadline = time.UnixMilli(r.deadline)
	case StateWaiting:
		exported.NotBefore = time.UnixMilli(r.notBefore)
	case StateDone:
		exported.At = time.UnixMilli(r.at)
		exported.Status, exported.Kind = splitStatusField(r.status)
	case StateDead:
		exported.At = time.UnixMilli(r.at)
		exported.NotBefore = time.UnixMilli(r.notBefore)
		exported.Reason = r.reason
		exported.DeadID = r.deadID.String()
	}

	return exported
}
