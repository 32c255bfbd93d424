package dedup

// Reason is why a message was dead-lettered. The numbers are stored in records and must never change.
//
// A new reason goes into Reasons and String, and tests then name the texts that it lacks. Release it before the version
// that first chooses it: during an upgrade, an older replica can find the number in a record.
type Reason uint8

// The reasons.
const (
	ReasonRejected          Reason = 1 // the service rejected the message
	ReasonAttemptsExhausted Reason = 2 // RETRY_MAX_ATTEMPTS was reached
	ReasonMaxAge            Reason = 3 // RETRY_MAX_AGE was reached
	ReasonUnknownOutcome    Reason = 4 // the service may or may not have processed the message
	ReasonMissingID         Reason = 5 // the message has no ID
	ReasonConflict          Reason = 6 // the ID was used with a different body, routing key or type
)

// Reasons lists every reason, in order.
func Reasons() []Reason {
	return []Reason{
		ReasonRejected,
		ReasonAttemptsExhausted,
		ReasonMaxAge,
		ReasonUnknownOutcome,
		ReasonMissingID,
		ReasonConflict,
	}
}

// String returns the name used in headers, logs and metrics, or "reason-N" for a number from a newer version.
func (r Reason) String() string {
	return enumName("reason", r, ReasonRejected,
		"rejected", "attempts-exhausted", "max-age", "unknown-outcome", "missing-id", "conflict")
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
