//go:build release && linux

package docscheck

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"unsafe"
)

// insideVariable marks a test process that already runs in isolation.
const insideVariable = "RABBITONCE_DOCSCHECK_INSIDE"

// otherMachines are the names that pages use for other machines. Here all of them are this one.
var otherMachines = []string{"rabbitmq", "redis", "BROKER", "POD"}

// TestMain runs the tests in a process with a network of its own, where every port is free, with host names of its own, and with a
// system that it cannot change.
func TestMain(m *testing.M) {
	if os.Getenv(insideVariable) == "" {
		os.Exit(runInside())
	}
	if err := errors.Join(raiseLoopback(), nameMachines(), protect("/usr"), protect("/etc")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	printLeftOut()
	os.Exit(code)
}

// runInside starts this program again, in new namespaces, and returns its exit code.
func runInside() int {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, syscall.SIGINT) // not for us: the other process ends first. (Ignored, it would be so in there, too)
	again := exec.Command("/proc/self/exe", os.Args[1:]...)
	again.Env = append(os.Environ(), insideVariable+"=1")
	again.Stdout, again.Stderr = os.Stdout, os.Stderr
	again.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	err := again.Run()
	var exit *exec.ExitError
	switch {
	case errors.Is(err, syscall.EPERM):
		fmt.Fprintln(os.Stderr, "docs-check has to be run as root: it gives itself a network of its own")
		return 1
	case errors.As(err, &exit):
		return max(1, exit.ExitCode())
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// raiseLoopback does what `ip link set lo up` does: a new network has it down. See netdevice(7).
func raiseLoopback() error {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM, 0)
	if err != nil {
		return fmt.Errorf("raise loopback: %w", err)
	}
	defer func() { _ = syscall.Close(socket) }()
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_UP}
	copy(request.name[:], "lo")
	if _, _, code := syscall.Syscall(syscall.SYS_IOCTL, uintptr(socket), syscall.SIOCSIFFLAGS, uintptr(unsafe.Pointer(&request))); code != 0 {
		return fmt.Errorf("raise loopback: %w", code)
	}
	return nil
}

// nameMachines lays a file of our own over /etc/hosts, which this process and its children alone see.
func nameMachines() error {
	hosts, err := os.CreateTemp("", "rabbitonce-hosts-")
	if err != nil {
		return err
	}
	defer os.Remove(hosts.Name())
	defer hosts.Close()
	if err := hosts.Chmod(0o644); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(hosts, "127.0.0.1 localhost %s\n", strings.Join(otherMachines, " ")); err != nil {
		return err
	}
	if err := syscall.Mount(hosts.Name(), "/etc/hosts", "", syscall.MS_BIND, ""); err != nil {
		return fmt.Errorf("name machines: %w", err)
	}
	return nil
}

// protect makes a folder read-only for this process and its children: a page may tell people to install something, as root.
func protect(dir string) error {
	if err := syscall.Mount(dir, dir, "", syscall.MS_BIND|syscall.MS_REC, ""); err != nil {
		return fmt.Errorf("protect %s: %w", dir, err)
	}
	if err := syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_BIND|syscall.MS_RDONLY, ""); err != nil {
		return fmt.Errorf("protect %s: %w", dir, err)
	}
	return nil
}
