package forward

import (
	"syscall"
	"time"
)

// sleepBriefly sleeps for less than a millisecond. It blocks its thread, because Go rounds the timers of an idle
// process up to a millisecond.
func sleepBriefly(d time.Duration) {
	length := syscall.NsecToTimespec(int64(d))
	syscall.Nanosleep(&length, nil) //nolint:errcheck // an early end does no harm
}
