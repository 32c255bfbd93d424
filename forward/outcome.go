package forward

// Outcome is the result of a POST. Its text is the value in logs, the metric label and the first column of the table in
// docs/5-reference/http.md. The zero value is Unknown, which assumes the least.
type Outcome uint8

const (
	// Unknown means the service may or may not have done the work.
	Unknown Outcome = iota
	// Done means the service has done the work.
	Done
	// Defer means the service asks for the message again later.
	Defer
	// Fail means this attempt failed and another may succeed.
	Fail
	// Reject means the service will never accept this message.
	Reject
	// Unreachable means no byte of the request was sent, or the port proved to speak TLS or another protocol.
	Unreachable
	// Accepted means the service has started a job and will report its outcome.
	Accepted
)

// Outcomes returns every outcome, in the order of the documentation.
func Outcomes() []Outcome {
	return []Outcome{Done, Defer, Fail, Reject, Unknown, Unreachable, Accepted}
}

var outcomeNames = [...]string{
	Unknown:     "unknown",
	Done:        "done",
	Defer:       "defer",
	Fail:        "fail",
	Reject:      "reject",
	Unreachable: "unreachable",
	Accepted:    "accepted",
}

// String returns the outcome's name, or "unknown" for an undefined value.
func (o Outcome) String() string {
	if int(o) >= len(outcomeNames) {
		o = Unknown
	}
	return outcomeNames[o]
}
