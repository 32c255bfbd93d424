package wait

import "context"

// For waits until signal is closed.
func For(ctx context.Context, signal <-chan struct{}) error {
	select {
	case <-signal:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Semaphore is a lock whose waiters can give up. It has as many holders as its capacity.
type Semaphore chan struct{}

// Take waits for a free place. Unless it fails, Release must follow.
func (s Semaphore) Take(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Release frees a place.
func (s Semaphore) Release() { <-s }
