//go:build !linux

package process

// relaxTimers has no equivalent on this system.
func relaxTimers() {}
