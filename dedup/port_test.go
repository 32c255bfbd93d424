//go:build servers || e2e

package dedup

import (
	"errors"
	"math/rand/v2"
	"net"
	"strconv"
	"syscall"
)

// freePort reserves a loopback port until the process ends. It follows proxy/test/kit/testkit/port.go, which this package
// cannot import: the port lies below Linux's ephemeral range, so no connection takes it while its server is down, and an abstract
// Unix socket keeps other tests away.
func freePort() (string, error) {
	const lowest, highest = 10081, 32000
	syscall.ForkLock.RLock() // or a server that is being started would keep the probe until its exec
	defer syscall.ForkLock.RUnlock()
	for range 500 {
		port := strconv.Itoa(lowest + rand.IntN(highest-lowest))
		lock, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
		if err != nil {
			return "", err
		}
		syscall.CloseOnExec(lock)

		if syscall.Bind(lock, &syscall.SockaddrUnix{Name: "@rabbitonce-testkit-port-" + port}) == nil {
			if probe, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil {
				return port, probe.Close()
			}
		}
		_ = syscall.Close(lock)
	}
	return "", errors.New("no free loopback port found")
}
