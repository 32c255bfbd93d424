package suspicious

// Kind is what is wrong with an answer.
type Kind uint8

// The table texts describes each kind.
const (
	None Kind = iota
	sourceCode
	fatalError
	doneDespiteError
	unknownAction
	daprStatus
	earlyOutput
	webPage
	proxyAnswer
	statusChanged
	loginRedirect
	kindCount
)

const remedyProof = "set FORWARD_DONE_TEXT to a text that only a success has, " +
	"printed after the work is saved and within the first 64 KiB, " +
	"or let the handler answer 204 after its commit, and then set FORWARD_STATUS_DONE=204"

var texts = [kindCount]struct{ name, what, remedy string }{
	sourceCode: {
		name:   "source-code",
		what:   "PHP source code counted as success",
		remedy: "make the web server run the script; " + remedyProof,
	},
	fatalError: {
		name:   "fatal-error",
		what:   "a fatal error of PHP counted as success",
		remedy: "look at PHP's log, and send no Delivery-Action: done; " + remedyProof,
	},
	doneDespiteError: {
		name:   "done-despite-error",
		what:   "Delivery-Action: done turned an error or a redirect into a success",
		remedy: "remove that header, which survives an exception or a failed commit; " + remedyProof,
	},
	unknownAction: {
		name:   "unknown-action",
		what:   "Delivery-Action had an unknown word, so the status decided",
		remedy: "send done, defer, fail, reject or accepted",
	},
	daprStatus: {
		name:   "dapr-status",
		what:   "an answer with Dapr's status RETRY or DROP counted as success",
		remedy: "answer 500 for RETRY and 422 for DROP; until then, FORWARD_FAIL_TEXT=RETRY retries the former",
	},
	earlyOutput: {
		name:   "early-output",
		what:   "a script's output came first (headers already sent), so its status or Delivery-Action may be lost",
		remedy: "remove any blank line or byte order mark before <?php, and turn on output_buffering",
	},
	webPage: {
		name:   "web-page",
		what:   "a web page counted as success",
		remedy: "check whether a login, maintenance or start page answers at FORWARD_URL; " + remedyProof,
	},
	loginRedirect: {
		name:   "login-redirect",
		what:   "a redirect to a login counted as success",
		remedy: "renew the login in FORWARD_HEADERS, and set FORWARD_DONE_TEXT to a part of the Location that only a success has",
	},
	proxyAnswer: {
		name:   "proxy-answer",
		what:   "an empty 200 that seems to be the proxy's own counted as success",
		remedy: "check the proxy's time limit for request bodies; " + remedyProof,
	},
	statusChanged: {
		name:   "status-changed",
		what:   "a 200 counted as success, although the handler used to answer 204",
		remedy: "set FORWARD_STATUS_DONE=204, or FORWARD_STATUS_DONE=200-299 if the handler means both",
	},
}
