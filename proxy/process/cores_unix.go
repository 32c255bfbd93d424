//go:build unix

package process

import (
	"syscall"
	"time"
)

// processTime is the CPU time that the process has used, in user code and in the kernel.
func processTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // fails for wrong arguments only
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
