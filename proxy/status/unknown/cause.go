// Package unknown says why the outcome of a request is unknown. Package hint has the advice for each cause.
package unknown

import (
	"errors"
	"io"
	"net"
	"time"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
)

// Cause is why the outcome of a request is unknown. Each has a remedy of its own. The zero value means that the outcome
// is known, or that this replica has not seen why it is not.
type Cause uint8

// The causes.
const (
	Timeout        Cause = iota + 1 // FORWARD_TIMEOUT ran out
	LostLease                       // rabbitonce cut the request off
	Connection                      // it broke, or a proxy answered in the service's place
	SlowConnection                  // the same, after so long that the request may have waited for a worker
	Answer                          // the service's answer confirmed nothing
	Unrecorded                      // the claim expired without a result
	SilentJob
)

// NoAnswerRecorded is all that is known of the cause Unrecorded. The replica may have crashed, stopped or lost the store.
const NoAnswerRecorded = "no answer was recorded before its claim expired"

// shortestProxyTimeout tells a request that may have waited in line from one that broke off at once.
const shortestProxyTimeout = 10 * time.Second

// ErrLeaseLost is the error of a request with the cause LostLease.
var ErrLeaseLost = errors.New("the lease of the claim was lost")

// IsOwnLimit reports whether rabbitonce itself has ended the request.
func (c Cause) IsOwnLimit() bool { return c == Timeout || c == LostLease }

// CauseOf returns why the outcome of a request is unknown, or zero if it is known.
func CauseOf(result forward.Result) Cause {
	const statusClientClosed = 499 // Traefik's status when its own read timeout ends a request

	_, socketFailed := errors.AsType[*net.OpError](result.Err)
	connectionBroke := result.Status == 0 || socketFailed || errors.Is(result.Err, io.ErrUnexpectedEOF)
	proxyAnswered := proxyprobe.IsGatewayError(result.Status) || result.Status == statusClientClosed

	switch {
	case result.Outcome != forward.Unknown:
		return 0
	case errors.Is(result.Err, ErrLeaseLost):
		return LostLease
	case errors.Is(result.Err, forward.ErrTimeout):
		return Timeout
	case !connectionBroke && !proxyAnswered:
		return Answer
	case result.Elapsed >= shortestProxyTimeout:
		return SlowConnection
	default:
		return Connection
	}
}
