package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAtMostEndsWithTheLimitOrTheSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		signal := make(chan struct{})
		time.AfterFunc(3*time.Second, func() { close(signal) })

		closedEarly := AtMost(time.Second, signal)
		if closedEarly || IsClosed(signal) || time.Since(began) != time.Second {
			t.Errorf("after %v, want the limit of 1s to end the wait for an open signal", time.Since(began))
		}

		closedInTime := AtMost(time.Minute, signal)
		if !closedInTime || !IsClosed(signal) || time.Since(began) != 3*time.Second {
			t.Errorf("after %v, want the signal to end the wait at 3s", time.Since(began))
		}
	})
}
