package testkit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"syscall"
	"time"
)

// Ports are taken from below Linux's ephemeral range (32768 and up): the port of a server that is down for a while must not
// become the source port of an outgoing connection. They lie above 10080, the highest port that browsers refuse to open.
const (
	lowestPort  = 10081
	highestPort = 32000
)

// port is a loopback TCP port that no other user of the kit, in this process or another, is given before release.
// The reservation is a socket named by the port: the kernel makes it exclusive, and it goes with the
// process.
type port struct {
	number int
	lock   io.Closer
}

func reservePort() (port, error) {
	for range 500 {
		if p, err := takePort(randomPort()); err == nil {
			return p, nil
		}
	}
	return port{}, errors.New("reserve port: no free loopback port found")
}

func randomPort() int { return lowestPort + rand.IntN(highestPort-lowestPort) }

// takePort reserves this port, for a server that needs a fixed address.
func takePort(number int) (port, error) {
	lock, err := lockPort(runtime.GOOS, number)
	if err != nil {
		return port{}, fmt.Errorf("port %d is taken: use the server that runs there, or stop it", number)
	}
	p := port{number: number, lock: lock}
	syscall.ForkLock.RLock() // or a program that is being started would keep the probe, and so the port, until its exec
	defer syscall.ForkLock.RUnlock()
	probe, err := net.Listen("tcp", p.address())
	if err != nil {
		p.release()
		return port{}, fmt.Errorf("port %d is taken: use the server that runs there, or stop it", number)
	}
	return p, probe.Close()
}

// lockPort opens the socket that reserves a port. Only Linux has abstract Unix sockets: elsewhere the name would become a file
// that outlives the process.
func lockPort(system string, number int) (io.Closer, error) {
	if system == "linux" {
		return net.Listen("unix", fmt.Sprintf("@rabbitonce-testkit-port-%d", number))
	}
	return net.ListenPacket("udp", port{number: number}.address())
}

// portOr reserves this port, or any free one when it is 0.
func portOr(number int) (port, error) {
	if number == 0 {
		return reservePort()
	}
	return takePort(number)
}

// listen listens on an address of the kit again. A process that is just being started holds a copy of the socket that
// was closed, between its fork and its exec, and the address with it.
func listen(address string) (net.Listener, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for {
		listener, err := net.Listen("tcp", address)
		if !errors.Is(err, syscall.EADDRINUSE) || ctx.Err() != nil {
			return listener, err
		}
		time.Sleep(pollInterval)
	}
}

func (p port) address() string { return fmt.Sprintf("127.0.0.1:%d", p.number) }

func (p port) release() {
	if p.lock != nil {
		_ = p.lock.Close()
	}
}
