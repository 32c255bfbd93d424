package dedup

import (
	"encoding/base64"
	"log/slog"
	"time"
)

// Attempt identifies one claim on one record. It is a secret, because it is all that a report needs.
type Attempt struct {
	Key   string
	Token Token
}

// Encode returns the token and the key as one segment of a URL path. Jobs outlive upgrades, so the encoding must not
// change.
func (a Attempt) Encode() string {
	tokenAndKey := append(a.Token[:], a.Key...)
	return base64.RawURLEncoding.EncodeToString(tokenAndKey)
}

// ParseAttempt is the inverse of Encode. It returns false for any text that Encode would not write.
// The key is untrusted: check it with id.InKey.
func ParseAttempt(text string) (Attempt, bool) {
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(raw) <= tokenSize {
		return Attempt{}, false
	}

	attempt := Attempt{
		Token: Token(raw[:tokenSize]),
		Key:   string(raw[tokenSize:]),
	}

	// The decoder ignores line ends and unused bits, so several texts decode to the same bytes.
	if attempt.Encode() != text {
		return Attempt{}, false
	}
	return attempt, true
}

// Owner returns the replica that made the claim.
func (a Attempt) Owner() Holder { return a.Token.holder() }

// String returns only the key, because the token is secret.
func (a Attempt) String() string { return a.Key }

// LogValue returns only the key, because the token is secret.
func (a Attempt) LogValue() slog.Value { return slog.StringValue(a.Key) }

// Attempt returns what the service needs to report on this claim.
func (l *Lease) Attempt() Attempt { return Attempt{Key: l.key, Token: l.token} }

// TookOver reports whether the claim replaced one whose lease and deadline had passed.
func (l *Lease) TookOver() bool {
	return l.granted.previous != nil && l.granted.previous.state == StateProcessing
}

// TakenOver returns the attempt that the claim took over, and its record. Both are zero without a takeover.
func (l *Lease) TakenOver() (Attempt, Record) {
	if !l.TookOver() {
		return Attempt{}, Record{}
	}

	previous := l.granted.previous
	return previous.attempt(l.key), previous.export()
}

// Reopened returns the dead record that the claim of a redrive has replaced. It is zero for any other claim.
func (l *Lease) Reopened() Record {
	previous := l.granted.previous
	if previous == nil || previous.state != StateDead {
		return Record{}
	}
	return previous.export()
}

// RetryDue returns when the retry was due that this claim has begun. It returns the zero time unless the record was waiting.
func (l *Lease) RetryDue() time.Time {
	previous := l.granted.previous
	if previous == nil || previous.state != StateWaiting {
		return time.Time{}
	}
	return time.UnixMilli(previous.notBefore)
}

// SilentSince returns when the previous claim expired, if this claim is a takeover. Otherwise it returns the zero time.
func (l *Lease) SilentSince() time.Time {
	if !l.TookOver() {
		return time.Time{}
	}
	return time.UnixMilli(l.granted.previous.busyUntil())
}

// DeadID returns the dead-id to pass to Bury. It is derived from the token of the job that may still be running, so
// that a late ReportDone from that job is still recorded. posted says whether this claim has sent an HTTP request.
func (l *Lease) DeadID(posted bool) string {
	if !posted && l.TookOver() {
		// This claim started no job, so a report would come from the attempt that was taken over.
		return l.granted.previous.token.DeadID()
	}
	return l.token.DeadID()
}

// The methods below relate a record to an attempt. All of them accept a nil record, which stands for a missing key.

// heldBy reports whether the token's claim holds the record.
func (r *record) heldBy(token Token) bool {
	return r != nil && r.state == StateProcessing && r.token == token
}

// attempt returns the attempt that holds the record, or the zero Attempt if there is none.
func (r *record) attempt(key string) Attempt {
	if r == nil || r.state != StateProcessing {
		return Attempt{}
	}
	return Attempt{Key: key, Token: r.token}
}

// takenFrom reports whether the record's current claim took over the token's claim.
func (r *record) takenFrom(token Token) bool { return r != nil && r.previous.heldBy(token) }

// isDeadWith reports whether the record is dead and has this dead-id.
func (r *record) isDeadWith(deadID deadID) bool {
	return r != nil && r.state == StateDead && r.deadID == deadID
}

// showsClaimBy reports whether the record, or its previous record, shows that the token has held the claim.
// A dead record stores no token, so it is recognized by the dead-id that is derived from the token.
func (r *record) showsClaimBy(token Token, tokenDeadID deadID) bool {
	if r == nil {
		return false
	}
	return r.heldBy(token) || r.isDeadWith(tokenDeadID) || r.previous.showsClaimBy(token, tokenDeadID)
}

// showsReportOn reports whether r holds a result that a job may have reported: waiting, done or dead.
// granted is the earlier record that the job's claim wrote.
func (r *record) showsReportOn(granted *record) bool {
	if r == nil {
		return false
	}

	if r.state == StateWaiting {
		// A record with fewer attempts is older than the claim, which means that the store lost the claim.
		return r.attempts >= granted.attempts
	}
	if r.state == StateDone || r.isDeadWith(granted.token.deadID()) {
		return true
	}

	// The retry may have begun already. Then the report's result is the previous record.
	return r.previous.showsReportOn(granted)
}
