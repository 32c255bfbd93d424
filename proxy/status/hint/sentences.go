package hint

// The sentences in this file belong to several rows of the table, or to other packages too.

// Conflict explains a 409 that defers a message.
const Conflict = "if 409 means that the work is still in progress, change nothing: the message is retried. " +
	"If the service refuses the message, set FORWARD_STATUS_REJECT=400,409,422, which makes it a dead letter at once"

const conflictAsSuccess = "Only if your service answers 409 solely for finished work, add 409 to your successes and to no other list, " +
	"as in FORWARD_STATUS_DONE=204,409 or FORWARD_STATUS_DONE=200-299,409: otherwise that loses messages"

// These explain many deferrals of the same messages, while others succeed.
const (
	DeferralProblem = "the service defers the same messages again and again"
	DeferralRemedy  = "if it has a rate limit, set FORWARD_RATE just below that limit, divided by the number of replicas. " +
		"If it is full, lower FORWARD_CONCURRENCY. If it defers only certain messages, change nothing"
)

// ByteOrderMark is the remedy for an answer that begins with one.
const ByteOrderMark = "in PHP, save the script and its includes without a byte order mark, " +
	"which sends the status 200 before the script can set another"

const (
	wrongPath   = "the service does not know the path or does not accept POST there: check FORWARD_URL"
	csrf        = "CSRF protection refuses the POST: send its cookie and token in FORWARD_HEADERS or FORWARD_BODY, or exempt the route"
	credentials = "the service requires credentials: put them into FORWARD_URL or FORWARD_HEADERS, or set FORWARD_LOGIN_URL"
	overloaded  = "the service is overloaded or not ready: lower FORWARD_CONCURRENCY or set FORWARD_RATE"
	broken      = "the connection ends without a complete response: check the service's log"
	gateway     = "a proxy in front of the service gets no response from it: check the service and the proxy's timeout"
	rejects     = "the service rejects the messages: its response shows why. If it needs another body, set FORWARD_BODY"

	lookInService = "look in the service whether the work was done. "
	readLog       = "read in the service's log why it fails"
)
