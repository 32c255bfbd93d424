package failure

// ConflictAdvice follows a sentence about two messages that have one ID and different bodies. Only the operator can tell a resend
// from another event, and a new ID passes every duplicate check.
const ConflictAdvice = "If both are the same event, discard the dead letter: a new ID would repeat the work. " +
	"Otherwise send it under a new ID"
