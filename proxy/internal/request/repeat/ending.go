package repeat

import (
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/internal/base/format"
	"rabbitonce/proxy/internal/request/proxyprobe"
)

// Cause is why the outcome of a request is unknown. Each has a remedy of its own.
type Cause uint8

// The causes, in the order of their advice.
const (
	unseen     Cause = iota
	Timeout          // FORWARD_TIMEOUT ran out
	LostLease        // rabbitonce cut the request off
	Connection       // it broke, or a proxy answered in the service's place
	Answer           // the service's answer confirmed nothing
	SilentJob
	SlowResend // a search has missed a slow request that may still have been running

	causes
)

// ErrLeaseLost is the error of a request with the cause LostLease.
var ErrLeaseLost = errors.New("the lease of the claim was lost")

// IsOwnLimit reports whether rabbitonce itself has ended the request.
func (c Cause) IsOwnLimit() bool { return c == Timeout || c == LostLease }

// CauseOf returns why the outcome of a request is unknown, or zero if it is known.
func CauseOf(result forward.Result) Cause {
	const statusClientClosed = 499 // Traefik's status when its own read timeout ends a request

	_, socketFailed := errors.AsType[*net.OpError](result.Err)
	connectionBroke := result.Status == 0 || socketFailed || errors.Is(result.Err, io.ErrUnexpectedEOF)

	switch {
	case result.Outcome != forward.Unknown:
		return unseen
	case errors.Is(result.Err, ErrLeaseLost):
		return LostLease
	case errors.Is(result.Err, forward.ErrTimeout):
		return Timeout
	case connectionBroke, proxyprobe.IsGatewayError(result.Status), result.Status == statusClientClosed:
		return Connection
	default:
		return Answer
	}
}

// Ending is how a request with an unknown outcome has ended.
type Ending struct {
	Cause  Cause
	Status int // 0 without an answer
	Took   time.Duration
}

// String returns a clause such as "a request timed out after 1 min".
func (e Ending) String() string {
	took := format.Duration(e.Took.Round(time.Second))

	switch {
	case e.Cause == SilentJob:
		return "a job had no known result"
	case e.Cause == SlowResend:
		return "a resend after a slow request took " + took
	case e.Cause == Timeout:
		return "a request timed out after " + took
	case e.Cause == LostLease:
		return "a request was cut off after " + took + ", because its claim could not be renewed"
	case e.Status == 0:
		return "a request lost its connection after " + took
	default:
		return fmt.Sprintf("a request ended with status %d after %s", e.Status, took)
	}
}
