package dedup

import (
	"context"
	"maps"
	"sync"
	"time"
)

// sweepEvery bounds how long an expired record takes up memory.
const sweepEvery = time.Minute

// memoryBackend keeps records in a map. It is the simplest backend, and the model for a new kind of store.
type memoryBackend struct {
	clock   func() int64  // Unix milliseconds
	onWrite func(Written) // may be nil

	mu      sync.Mutex
	entries map[string]entry
	sweepAt int64 // when to delete the expired entries next
	memoErr error // see Memory.FailMemos
}

// entry is what one key holds: an encoded record, or the text of a memo.
type entry struct {
	value   string
	expires int64 // Unix milliseconds
}

func newMemory() *memoryBackend {
	return &memoryBackend{
		clock:   func() int64 { return time.Now().UnixMilli() },
		entries: map[string]entry{},
	}
}

// run executes a batch under the lock, which makes each operation atomic. From time to time it first deletes the
// expired entries.
func (m *memoryBackend) run(_ context.Context, batch []*request) {
	m.mu.Lock()
	defer m.mu.Unlock()

	now := m.clock()
	if now >= m.sweepAt {
		maps.DeleteFunc(m.entries, func(_ string, e entry) bool { return e.expires <= now })
		m.sweepAt = now + sweepEvery.Milliseconds()
	}

	for _, req := range batch {
		req.reply, req.err = m.applyLocked(&req.op, now)
	}
}

// applyLocked executes one operation: it reads the record, applies the protocol, and writes the result.
func (m *memoryBackend) applyLocked(op *operation, now int64) (reply, error) {
	if op.kind == opMemo {
		if m.memoErr != nil {
			return reply{}, m.memoErr
		}
		return m.applyMemoLocked(op, now), nil
	}

	found, err := m.readLocked(op.key, now).parse()
	if err != nil {
		return reply{}, err
	}

	decision := decide(found, op, now)
	if decision.write {
		m.writeLocked(op, decision.record, now)
	}

	return reply{code: decision.code, now: now, record: decision.record}, nil
}

// applyMemoLocked executes an operation on a memo. The reply has the text from before the operation.
func (m *memoryBackend) applyMemoLocked(op *operation, now int64) reply {
	found := m.readLocked(op.key, now).value

	if op.memo.appliesTo(found) {
		if op.memo.text == "" {
			delete(m.entries, op.key)
		} else {
			m.entries[op.key] = entry{value: op.memo.text, expires: now + op.retention}
		}
	}

	return reply{code: codeMemo, now: now, memo: found}
}

// writeLocked stores a record under the operation's key, or deletes the key if the record is nil.
func (m *memoryBackend) writeLocked(op *operation, rec *record, now int64) {
	if m.onWrite != nil {
		written := Written{Key: op.key, Token: op.token, At: time.UnixMilli(now)}
		if rec != nil {
			written.Record = new(rec.export())
		}
		m.onWrite(written)
	}

	if rec == nil {
		delete(m.entries, op.key)
		return
	}

	expires := expiryOf(rec, op, now)
	if op.kind == opHasten {
		expires = m.entries[op.key].expires
	}
	m.entries[op.key] = entry{value: rec.encode(), expires: expires}
}

// readLocked returns the value of a key. An expired entry counts as not found.
func (m *memoryBackend) readLocked(key string, now int64) rawRecord {
	stored, ok := m.entries[key]
	if !ok || stored.expires <= now {
		return rawRecord{now: now}
	}

	return rawRecord{
		value: stored.value,
		found: true,
		now:   now,
		ttl:   time.Duration(stored.expires-now) * time.Millisecond,
	}
}

func (m *memoryBackend) read(_ context.Context, key string) (rawRecord, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.readLocked(key, m.clock()), nil
}

func (m *memoryBackend) warnings(context.Context) ([]string, error) {
	const warning = "DEDUP_STORE=memory keeps claims in this process only: " +
		"a restart loses them and other replicas do not see them; use redis or sql in production"
	return []string{warning}, nil
}

func (m *memoryBackend) ping(context.Context) error                { return nil }
func (m *memoryBackend) examine(context.Context) ([]Server, error) { return nil, nil }
func (m *memoryBackend) close() error                              { return nil }
