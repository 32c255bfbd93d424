package service

import (
	"context"

	"rabbitonce/forward"
)

// Transport carries requests to the service, and is safe for concurrent use. [forward.Client] is the one for HTTP, and documents
// the contract: above all, the outcome is Unreachable only if no byte was sent. A new transport is a package with these methods, and
// a case in openTransport (pipeline/wiring.go).
type Transport interface {
	Post(ctx context.Context, r *forward.Request) forward.Result
	Lookup(ctx context.Context, id string) (forward.Finding, error)
	Probe(ctx context.Context) error
	ProbeLookup(ctx context.Context, id string) error
	// Target is the service's address for logs, without secrets.
	Target() string
	Close()
}
