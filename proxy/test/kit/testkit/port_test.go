package testkit

import (
	"runtime"
	"testing"
)

func TestReservedPortsDiffer(t *testing.T) {
	seen := map[int]bool{}
	for range 50 {
		p, err := reservePort()
		must(t, err)
		defer p.release()
		if seen[p.number] {
			t.Fatalf("port %d given twice", p.number)
		}
		seen[p.number] = true
	}
}

func TestPortsAreNeitherRefusedByBrowsersNorEphemeral(t *testing.T) {
	const lastRefused, firstEphemeral = 10080, 32768

	for range 1_000_000 {
		number := randomPort()
		if number <= lastRefused || number >= firstEphemeral {
			t.Fatalf("port %d was chosen", number)
		}
	}
}

func TestAPortHasOneLockUntilItIsReleased(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("compares both kinds of lock, and only Linux has both")
	}

	reserved, err := reservePort()
	must(t, err)
	defer reserved.release()

	if _, err := lockPort("linux", reserved.number); err == nil {
		t.Error("a reserved port was locked again")
	}

	for range 2 {
		lock, err := lockPort("darwin", reserved.number)
		must(t, err)

		if _, err := lockPort("darwin", reserved.number); err == nil {
			t.Error("without abstract sockets, a port was locked twice")
		}
		must(t, lock.Close())
	}
}
