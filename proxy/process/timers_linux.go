package process

import (
	"syscall"
	"time"
)

// timerSlack is how late the kernel may end a thread's sleep. Go's timers are no more precise than this in an idle
// process.
const timerSlack = time.Millisecond

// relaxTimers slows down Go's monitor thread. Under load it wakes every 20 µs, and moves the work to another thread
// whenever a socket write takes that long. Data that arrives on a socket still wakes the process at once. With several
// cores, the slack would also stretch the short sleeps of threads that look for work.
//
// A build with cgo, or a sandbox, refuses the call. That only costs CPU time: 6% in the benchmark of publishing.
func relaxTimers() {
	_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(timerSlack), 0)
}
