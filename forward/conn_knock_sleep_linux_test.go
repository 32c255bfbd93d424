package forward

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The rabbitonce command gives its threads a timer slack of a millisecond, which is fifty times the shortest pause.
func TestABriefSleepIgnoresTheThreadsTimerSlack(t *testing.T) {
	const slack, sleeps = time.Minute, 20

	runtime.LockOSThread() // the thread ends with the test, and its slack with it
	must(t, unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack.Nanoseconds()), 0, 0, 0))

	began := time.Now()
	for range sleeps {
		sleepBriefly(shortestPause)
		if took := time.Since(began); took >= slack {
			t.Fatalf("the sleeps took %v", took)
		}
	}

	if took := time.Since(began); took < sleeps*shortestPause {
		t.Errorf("%d sleeps of %v took only %v", sleeps, shortestPause, took)
	}
}
