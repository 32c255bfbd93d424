package forward

// Why names the rule that has decided an outcome. answer_rules.go has the rules. The zero value stands for a result that
// no request has made, such as a job's report.
type Why uint8

// The reasons without a complete answer.
const (
	WhyUnbuilt          Why = iota + 1 // no request can be built of the message
	WhyUnsent                          // there was no session or connection, or the port speaks another protocol
	WhyUnfinishedAnswer                // a long success broke off
	WhyUnfinishedUpload                // the service answered with a success, and then read the body too slowly
	WhyTimeout
	WhyNotHTTP
	WhyBroken     // the service closed or reset the connection
	WhyIncomplete // the request was aborted, or its answer is malformed

	// An answer that is taken at its word.

	WhyStatus
	WhyListed // in a FORWARD_STATUS_* setting
	WhyNamed  // in Delivery-Action
	WhyRetryAfter
	WhyFailText
	WhyEarlyDoneText // FORWARD_DONE_TEXT was found in a long answer that did not end
	WhyNoScript      // php-fpm cannot find or read it
	WhyLoginEnded    // the health check after a rejection or redirect was denied too

	// An error that may follow saved work.

	WhyGateway
	WhyAmbiguous503
	WhyStock500 // the web server's own page
	WhyServerError
	WhyFormRedirect
	WhyNotAcceptable
	WhyLate

	// A success that does not count.

	WhyUnlisted2xx
	WhyNoDoneText
	WhyContradiction // in Delivery-Action
	WhyNotOffered    // the service accepts a job that it has no URL to report on
	WhyScriptDied    // php-fpm reports a fatal error
	WhySessionFailed // an error status counts as done, but the health check after it has failed

	// A success that looks like an error: see IsFalseSuccess.

	WhySourceCode
	WhyFatalError
	WhyUnknownAction
	WhyDoneBesideError
	WhyLoginRedirect
	WhyEarlyOutput
	WhyWebPage
	WhyEchoedError // the message has such an error too
	WhyErrorBody   // in JSON or XML
	WhyTroubleText
	WhyEmptyFromProxy

	// A message of a batch.

	WhyNotListed    // Unknown: the answer would mean done without batches, but lists no outcome for the message
	WhyHalfway      // Unknown: the batch has failed without saying which messages were done
	WhyBatchRefused // Defer: nothing was done, and the message should be sent again at once, alone
)

// IsFalseSuccess reports whether a success does not count because it looks like an error. The work may be done all the same.
func (w Why) IsFalseSuccess() bool { return WhySourceCode <= w && w <= WhyEmptyFromProxy }
