package forward

import "rabbitonce/forward/internal/falsesuccess"

// describeSign returns the error for a sign. No remedy lets an error count as done, or repeats work that may be done.
// With its problem, each fits into the 512 bytes of a dead letter's header.
func (c *Config) describeSign(sign falsesuccess.Sign) *FalseSuccess {
	const (
		textInBody     = "a text that only a success has, printed after the work is saved and within the first 64 KiB"
		textInLocation = "a part of the Location that only a success has"
	)
	f := &FalseSuccess{sign: sign}

	switch sign {
	case falsesuccess.SourceCode:
		f.Problem = "the answer is PHP source code"
		f.Remedy = "Make the web server run the script, and begin the script with the long form of PHP's opening tag"
	case falsesuccess.FatalError:
		f.Problem = "the answer has a fatal error of PHP"
		f.Remedy = "Look at PHP's log, and repair the error. It may have come before or after the work was saved"
	case falsesuccess.UnknownAction:
		f.Problem = "Delivery-Action has an unknown word"
		f.Remedy = "Let the handler send defer, fail, reject or accepted, and no such header with a success"
	case falsesuccess.DoneBesideError:
		f.Problem = "Delivery-Action says done beside a server error"
		f.Remedy = "Look at the service's log. Remove that header, which survives an exception, and answer 204 after the commit"
	case falsesuccess.EarlyOutput:
		f.Problem = "the script's output came before its headers, so its status may be lost"
		f.Remedy = "Remove any blank line or byte order mark before PHP's opening tag, and turn on output_buffering"
	case falsesuccess.WebPage:
		f.Problem = "the answer is a web page"
		f.Remedy = c.ifWorkIsDone(textInBody) + ". Otherwise look for a login, maintenance or error page at FORWARD_URL"
	case falsesuccess.LoginRedirect:
		f.Problem = "the answer is a redirect to a login"
		f.Remedy = c.ifWorkIsDone(textInLocation) + ". Otherwise renew the login in FORWARD_HEADERS, or set FORWARD_LOGIN_URL"
	case falsesuccess.ErrorBody:
		f.Problem = "the body of the answer reports an error"
		f.Remedy = "Repair what the response shows. " +
			"Only if such an error never follows saved work, set FORWARD_FAIL_TEXT to a text that only errors have, which retries them. " +
			"If the service only echoes the message, and never reports its own errors with a 2xx, set " + c.allSuccesses() +
			": every error in JSON or XML with a 2xx then counts as done"
	case falsesuccess.EmptyFromProxy:
		f.Problem = "the answer is an empty 200 that seems to be Caddy's own"
		f.Remedy = "Check that a route of Caddy matches the host and path of FORWARD_URL. " +
			"If the service did the work, let it answer 204, or use a newer Caddy, which adds Via. As a last resort, set " +
			c.allSuccesses() + ", with which Caddy's own 200 and every error in JSON or XML with a 2xx count as done"
	}
	return f
}

// ifWorkIsDone says how to make an answer count that is the service's success. doneText describes FORWARD_DONE_TEXT.
func (c *Config) ifWorkIsDone(doneText string) string {
	if c.LongWork() { // which refuses FORWARD_DONE_TEXT
		return "If the service did the work, let it answer 204 after its commit"
	}
	return "If the service did the work, set FORWARD_DONE_TEXT to " + doneText
}

// allSuccesses returns the setting that lists every success. It leaves out the 202 that can accept a job.
func (c *Config) allSuccesses() string {
	if c.LongWork() {
		return "FORWARD_STATUS_DONE=200-201,203-299"
	}
	return "FORWARD_STATUS_DONE=200-299"
}
