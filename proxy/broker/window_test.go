package broker

import "testing"

func TestLoweredPrefetchRisesToWhatFits(t *testing.T) {
	for size, want := range map[int64]int{100: 16, 1e6: 16, 5e6: 4, 20e6: 1} {
		w := window{store: newBodyStore(NewMemory(57<<20, 16)), full: 16, lowered: 1}
		for range w.full {
			w.noteAttached(size)
		}
		early := w.prefetch()
		if w.noteAttached(100); early != 1 || w.prefetch() != want {
			t.Errorf("bodies of %d bytes: prefetch %d, then %d, want 1, then %d", size, early, w.prefetch(), want)
		}
	}
}
