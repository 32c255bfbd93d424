// Package errorpage reads the body of a service's error for an operator: a web page, XML, JSON, a traceback or plain text.
// It decides no outcome.
//
// A dead letter holds only the beginning of a response. [ParsePage], [Condense] and [ShortenStrings] bring the error
// into that beginning. [Cause] and [Line] find it there, also in what an earlier release has stored. So every parser here
// accepts a text that breaks off.
package errorpage
