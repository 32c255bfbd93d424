package wait

import (
	"context"
	"time"
)

// For waits until signal is closed. If ctx ends first, it returns the cause.
func For(ctx context.Context, signal <-chan struct{}) error {
	select {
	case <-signal:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// AtMost waits until signal is closed, and reports whether that happened within limit.
func AtMost(limit time.Duration, signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	case <-time.After(limit):
		return false
	}
}

// IsClosed reports, without blocking, whether signal has been closed.
func IsClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// Semaphore is a counting semaphore whose waiters can give up. The channel's capacity is the number of tokens.
type Semaphore chan struct{}

// Take waits for a token, which the caller must release. If ctx ends first, it returns the cause.
func (s Semaphore) Take(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Release returns a token.
func (s Semaphore) Release() { <-s }

// Sleep waits for d. If ctx ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
