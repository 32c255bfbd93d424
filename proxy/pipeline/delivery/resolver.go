package delivery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/message"
)

// Resolver finds out what became of requests with an unknown outcome. To add a resolver, write a type in package
// resolve, and choose it in pipeline/wiring_features.go.
type Resolver interface {
	// Resolve answers the question. It must return when ctx ends, and may return when drainCtx ends.
	// NeverDone comes with an error if it rests on an operator's redrive, and not on the service's answer.
	Resolve(ctx, drainCtx context.Context, question Question) (forward.Finding, error)

	// Provisional reports whether a late request may still do the work after Resolve has answered "never done". That
	// answer is then not recorded: it holds for one claim, and the POST stays flagged. A provisional resolver is also
	// asked before each dead letter, because a service may answer with an error to a key that the late request stored.
	Provisional() bool
}

// ErrUnresolvable is wrapped by the error of a Resolver that will never be able to answer the question. The message is
// dead-lettered without a wait.
var ErrUnresolvable = errors.New("the outcome stays unknown")

// ErrBlocksWitness is wrapped if a search cannot be tested before a message succeeds, and under ORDERING none can succeed
// before this one has ended. It wraps ErrUnresolvable.
var ErrBlocksWitness = fmt.Errorf("%w, because the message holds those behind it", ErrUnresolvable)

// Postponed is the error of a search that must wait for other searches or for the service's rate limit. It is no fault.
type Postponed struct {
	Delay time.Duration
}

func (Postponed) Error() string { return "the search waits for the service's rate limit" }

// Question asks a Resolver whether any earlier request for a message has done the work.
type Question struct {
	Message     *message.Message
	Record      dedup.Record
	Requests    int   // how many requests of the record the question covers, from the first
	SilentSince int64 // in Unix milliseconds; changes when a job reports again
}
