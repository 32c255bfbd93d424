package process

import (
	"runtime"
	"runtime/debug"
	"testing"
	"time"
)

func TestGCPercent(t *testing.T) {
	const mb = 1 << 20
	for live, want := range map[uint64]int{0: 300, mb: 300, 4 * mb: 300, 5 * mb: 225, 8 * mb: 150, 16 * mb: 100, 1024 * mb: 100} {
		if got := gcPercent(live); got != want {
			t.Errorf("%d bytes: %d, want %d", live, got, want)
		}
	}
}

// GOGC follows the heap both ways, as often as garbage is collected; an operator's stays.
func TestPaceHeap(t *testing.T) {
	usual := debug.SetGCPercent(77)
	t.Cleanup(func() { debug.SetGCPercent(usual) })
	set := func() int {
		percent := debug.SetGCPercent(77)
		debug.SetGCPercent(percent)
		return percent
	}
	if PaceHeap("50"); set() != 77 {
		t.Errorf("GOGC is %d though the operator has set it", set())
	}
	PaceHeap("")
	becomes := func(small bool) {
		t.Helper()
		waitUntil(t, func() bool {
			runtime.GC()
			time.Sleep(10 * time.Millisecond) // finalizers have their own goroutine
			return (set() > gcUsual) == small
		})
	}
	becomes(true)
	large := make([]byte, 4*heapHeadroom)
	becomes(false)
	runtime.KeepAlive(large)
	large = nil
	becomes(true)
}

// waitUntil polls for a state that no channel signals.
func waitUntil(t *testing.T, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(10 * time.Second); !ok(); {
		if time.Now().After(deadline) {
			t.Fatal("waited in vain")
		}
		time.Sleep(time.Millisecond)
	}
}

func TestOneCoreUnlessTheOperatorChose(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for setting, want := range map[string]int{"": 1, "3": 3} {
		runtime.GOMAXPROCS(3)
		UseOneCore(setting)
		if got := runtime.GOMAXPROCS(0); got != want {
			t.Errorf("GOMAXPROCS=%q: %d cores, want %d", setting, got, want)
		}
	}
}
