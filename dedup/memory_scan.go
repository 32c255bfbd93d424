package dedup

import (
	"context"
	"slices"
	"strings"
)

// scan implements scanningBackend.
func (m *memoryBackend) scan(_ context.Context, keyStart string, visit func([]scannedKey) error) error {
	for page := range slices.Chunk(m.keysWithStart(keyStart), scanPageSize) {
		if err := visit(page); err != nil {
			return err
		}
	}
	return nil
}

func (m *memoryBackend) keysWithStart(keyStart string) (keys []scannedKey) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for key := range m.entries {
		if strings.HasPrefix(key, keyStart) {
			keys = append(keys, scannedKey{key: key, raw: m.readLocked(key, m.clock())})
		}
	}
	return keys
}

// scan implements scanningBackend. It fails if the simulated network does.
func (m *Memory) scan(ctx context.Context, keyStart string, visit func([]scannedKey) error) error {
	if err := m.ping(ctx); err != nil {
		return err
	}
	return m.records.scan(ctx, keyStart, visit)
}
