package check

import (
	"testing"
	"time"

	"rabbitonce/forward"
)

func TestReportIntervalFitsTheLongestJob(t *testing.T) {
	for longest, want := range map[time.Duration]string{2 * time.Minute: "the outcome within that time", time.Hour: "at least every 2m30s"} {
		if got := whenToReport(&forward.Config{WorkMax: longest, Silence: 5 * time.Minute}); got != want {
			t.Errorf("%v: %q, want %q", longest, got, want)
		}
	}
}
