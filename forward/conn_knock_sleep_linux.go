package forward

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// sleepBriefly sleeps for less than a millisecond, on a timer of the kernel. Go rounds its own timers up to a millisecond
// in an idle process. A sleep of the thread is no better: it ends late by the thread's timer slack, and with GOMAXPROCS=1
// it stops all other requests meanwhile.
func sleepBriefly(d time.Duration) {
	if err := awaitKernelTimer(d); err != nil {
		time.Sleep(d)
	}
}

// awaitKernelTimer waits for a timerfd(2) as for a socket. d must be positive, because zero disarms the timer.
func awaitKernelTimer(d time.Duration) error {
	descriptor, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return err
	}
	timer := os.NewFile(uintptr(descriptor), "timer")
	defer timer.Close()

	once := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}
	if err := unix.TimerfdSettime(descriptor, 0, &once, nil); err != nil {
		return err
	}

	var expirations [8]byte
	_, err = timer.Read(expirations[:])
	return err
}
