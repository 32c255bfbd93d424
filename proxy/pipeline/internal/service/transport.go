package service

import (
	"context"

	"rabbitonce/forward"
)

// Transport carries requests to the service, and is safe for concurrent use. [forward.Client] is the one for HTTP and FastCGI.
//
// The scheme of FORWARD_URL selects the transport: admit a new one in forward/target.go. If it carries a POST with the same headers and
// statuses, implement forward/protocol.go. Otherwise write a package with these methods, and add a case to openTransport (pipeline/wiring.go).
type Transport interface {
	// Post never repeats a request. It calls r.Permit right before the first byte, and ends with ctx, r.Timeout or the loss of r.Lease.
	// The outcome is Unreachable only if no byte was sent. After that, it is Unknown without a complete answer.
	Post(ctx context.Context, r *forward.Request) forward.Result
	Lookup(ctx context.Context, id string) (forward.Finding, error)
	Probe(ctx context.Context) error
	ProbeLookup(ctx context.Context, id string) error
	// Suspicions describes the recent answers that may hide lost work.
	Suspicions() []forward.Suspicion
	// Target is the service's address for logs, without secrets.
	Target() string
	Close()
}
