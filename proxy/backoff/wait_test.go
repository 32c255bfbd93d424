package backoff

import (
	"testing"
	"time"
)

func TestBackoffDoublesToItsLastAndJittersByAFifth(t *testing.T) {
	b := Backoff{First: time.Second, Last: 5 * time.Second}
	for _, want := range []time.Duration{1, 2, 4, 5, 5} {
		want *= time.Second
		if got := b.Next(); got < want*8/10 || got > want*12/10 {
			t.Errorf("pause %v, want about %v", got, want)
		}
	}
	b.Reset()
	if got := b.Next(); got > 2*time.Second {
		t.Errorf("after reset: %v", got)
	}
}
