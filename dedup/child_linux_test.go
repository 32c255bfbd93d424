//go:build servers || e2e

package dedup

import "syscall"

// endingWithTheTest makes a child process end even if the test is killed.
func endingWithTheTest() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
