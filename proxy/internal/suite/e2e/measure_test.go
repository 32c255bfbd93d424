package e2e

import (
	"fmt"
	"os"
	"strings"
)

// withoutRaceDetector is for replicas whose memory or speed a test judges: the detector multiplies both costs.
func (s *stand) withoutRaceDetector() { s.Binary = shared.Plain }

// peakBelow judges the largest resident set so far.
func (r *replica) peakBelow(limit int) {
	t := r.stand.T
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.PID()))
	r.stand.Must(err)
	_, rest, _ := strings.Cut(string(text), "VmHWM:")
	var kib int
	if _, err := fmt.Sscan(rest, &kib); err != nil || kib<<10 > limit {
		t.Errorf("the peak is above %d MiB (%v)", limit/mib, err)
	}
	t.Logf("peak: %d MiB", kib>>10)
}
