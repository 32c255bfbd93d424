//go:build !linux

package forward

import "time"

// sleepBriefly sleeps for less than a millisecond, or as briefly as Go's timers allow.
func sleepBriefly(d time.Duration) { time.Sleep(d) }
