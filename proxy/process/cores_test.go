package process

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The process has one core more when it uses what it has, and one less when it would do with that.
func TestCorePacer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var spent, cores, most atomic.Int64
		most.Store(3)
		p := corePacer{
			spent: func() time.Duration { return time.Duration(spent.Load()) },
			set:   func(n int) { cores.Store(int64(n)) },
			most:  func() int { return int(most.Load()) },
		}
		go p.run(t.Context())
		synctest.Wait()
		if cores.Load() != 1 {
			t.Fatalf("begins with %d cores", cores.Load())
		}
		after := func(used float64) int64 {
			spent.Add(int64(used * float64(coresInterval)))
			time.Sleep(coresInterval)
			synctest.Wait()
			return cores.Load()
		}
		time.Sleep(coresInterval / 2)
		for i, second := range []struct {
			used float64 // cores
			want int64
		}{
			{0, 1}, {0.85, 1}, {0.95, 2}, {1.1, 2}, {0.75, 2}, {1.9, 3}, {2.9, 3}, {1.5, 3}, {1.3, 2}, {0.6, 1}, {0, 1},
		} {
			if got := after(second.used); got != second.want {
				t.Errorf("second %d: %d cores with %g in use, want %d", i, got, second.used, second.want)
			}
		}
		most.Store(1) // the limit of the container has changed
		if got := after(2); got != 1 {
			t.Errorf("%d cores where there is one", got)
		}
	})
}

func TestPaceCores(t *testing.T) {
	usual := runtime.GOMAXPROCS(0)
	PaceCores(t.Context(), "7") // returns at once
	if got := runtime.GOMAXPROCS(0); got != usual {
		t.Errorf("GOMAXPROCS is %d though the operator has set it", got)
	}
	began := processTime()
	for end := time.Now().Add(20 * time.Millisecond); time.Now().Before(end); {
		_ = make([]byte, 1<<10)
	}
	if used := processTime() - began; used <= 0 || used > time.Minute {
		t.Errorf("used %v", used)
	}
}
