//go:build (servers || e2e) && !linux

package dedup

import "syscall"

// endingWithTheTest has no effect here: only the test's cleanup ends a child process.
func endingWithTheTest() *syscall.SysProcAttr { return nil }
