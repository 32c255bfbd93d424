package status

import (
	"strings"
	"testing"
	"time"
)

func TestDeadLettersAfterACrashAreAdvisedOnlyWithoutBatches(t *testing.T) {
	for _, batches := range []*Batches{nil, {}} {
		snapshot := &Snapshot{Queue: Queue{Batches: batches, LastRepeatAfterTakeover: new(time.Now())}}

		remedy := repeatedAfterTakeover(snapshot).Remedy

		isAdvised := strings.Contains(remedy, "FORWARD_ON_UNKNOWN=deadletter")
		if isAdvised != (batches == nil) {
			t.Errorf("with the batches %v, the remedy is %q", batches, remedy)
		}
	}
}
