package service

import (
	"context"

	"rabbitonce/forward"
)

// Transport carries requests to the service, and is safe for concurrent use. [forward.Client] implements it for HTTP and
// FastCGI.
//
// To add a protocol, allow its scheme in forward/request_target.go and implement forward/conn_protocol.go.
type Transport interface {
	// Post sends a request, and never repeats it. It calls r.Permit right before it sends, and ends with ctx,
	// r.Timeout or the loss of r.Lease. The outcome is Unreachable only if no byte was sent, or if the port
	// speaks another protocol. Otherwise, a request without a complete answer has the outcome Unknown.
	Post(ctx context.Context, r *forward.Request) forward.Result
	// Lookup asks the service whether the work for a message ID was done.
	Lookup(ctx context.Context, id string) (forward.Finding, error)
	// Probe checks that the service accepts requests.
	Probe(ctx context.Context) error
	// ProbeLookup checks that the lookup, if one is configured, answers "never done" for a made-up ID.
	ProbeLookup(ctx context.Context, id string) error
	// Target returns the service's address for logs, without secrets.
	Target() string
	// Redact hides the secrets of requests in a text.
	Redact(text string) string
}
