package pipeline

import (
	"testing"
	"time"
)

// TestRetryLogIsBounded: the first failure has a line, and then one in ten seconds, which counts the others.
func TestRetryLogIsBounded(t *testing.T) {
	var r retryLog
	began := time.Now()
	lines := map[int]int{} // by second: how many had none before
	for second := range 25 {
		for range 100 {
			if silent, admitted := r.admit(began.Add(time.Duration(second) * time.Second)); admitted {
				lines[second] = silent
			}
		}
	}
	if len(lines) != 3 || lines[0] != 0 || lines[10] != 999 || lines[20] != 999 {
		t.Errorf("lines by second, with the attempts before that had none: %v", lines)
	}
}
