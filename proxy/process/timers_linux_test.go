//go:build e2e

package process

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The test needs a process whose timers no other test has relaxed, built without cgo like a release.
func TestOnlyOneCoreRelaxesTimers(t *testing.T) {
	const alone = "RABBITONCE_TEST_ALONE"
	if os.Getenv(alone) == "" {
		again := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-tags", "e2e", "-v", "-run", "^"+t.Name()+"$", ".")
		again.Env = append(again.Environ(), "CGO_ENABLED=0", alone+"=1")
		out, err := again.CombinedOutput()
		if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	usual, _ := slackOfAllThreads()
	for _, c := range []struct {
		gomaxprocs string
		want       time.Duration
	}{{"3", usual}, {"", time.Millisecond}} {
		UseOneCore(c.gomaxprocs)
		if got, errno := slackOfAllThreads(); got != c.want || errno != 0 {
			t.Errorf("GOMAXPROCS=%q: the slack is %v (errno %d), want %v", c.gomaxprocs, got, errno, c.want)
		}
	}
}

// slackOfAllThreads ends the process if the threads differ.
func slackOfAllThreads() (time.Duration, syscall.Errno) {
	slack, _, errno := syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_GET_TIMERSLACK, 0, 0)
	return time.Duration(slack), errno
}
