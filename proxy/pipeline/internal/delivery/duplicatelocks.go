package delivery

import (
	"context"
	"sync"

	"rabbitonce/proxy/pipeline/internal/message"
)

// duplicateLocks makes duplicates within this process take turns, so that they need not poll the store for each other. A lock is held
// for one attempt, not across retries. It guarantees nothing: every duplicate still makes its own claim.
type duplicateLocks struct {
	mu   sync.Mutex
	keys map[string]chan struct{} // closed on unlock; nil without a waiter
}

func (k *duplicateLocks) lock(ctx context.Context, m *message.Message) error {
	for unlocked := k.lockOrWatch(m.Key); unlocked != nil; unlocked = k.lockOrWatch(m.Key) {
		m.MarkEntered()
		select {
		case <-unlocked:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// lockOrWatch returns nil if it took the lock, otherwise a channel that is closed on unlock.
func (k *duplicateLocks) lockOrWatch(key string) <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.keys == nil {
		k.keys = map[string]chan struct{}{}
	}
	unlocked, locked := k.keys[key]
	if locked && unlocked == nil {
		unlocked = make(chan struct{})
	}
	k.keys[key] = unlocked
	return unlocked
}

func (k *duplicateLocks) unlock(key string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if unlocked := k.keys[key]; unlocked != nil {
		close(unlocked)
	}
	delete(k.keys, key)
}
