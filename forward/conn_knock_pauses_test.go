package forward

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// One worker serves a listen queue. It stands idle from each accept until that request's next look.
func TestRequestsInTheListenQueueLookRarelyAndLeaveTheWorkerBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests, work = 32, 100 * time.Millisecond

		var queue line
		var mu sync.Mutex
		var accepted, looks int
		began := time.Now()
		freeAt := began.Add(work)

		look := func(request int) (isAccepted bool) {
			mu.Lock()
			defer mu.Unlock()

			looks++
			isAccepted = request == accepted && !time.Now().Before(freeAt)
			if isAccepted {
				accepted++
				freeAt = time.Now().Add(work)
			}
			return isAccepted
		}

		var waiting sync.WaitGroup
		for request := range requests {
			waiting.Go(func() {
				pauses := pauses{line: &queue, since: time.Now(), isQueued: true}
				defer pauses.leaveLine()

				for !look(request) {
					if pauseAfter(time.Since(pauses.since), false) < timerPause {
						time.Sleep(2 * timerPause) // a brief sleep would not advance the virtual clock
					}
					pauses.sleep()
				}
			})
			time.Sleep(time.Millisecond)
		}
		waiting.Wait()

		if took := time.Since(began); took > requests*work*104/100 {
			t.Errorf("%d requests of %v took %v", requests, work, took)
		}
		if most := requests * 150; looks > most { // every 2 ms would be 800 for each
			t.Errorf("%d looks, want at most %d", looks, most)
		}
	})
}
