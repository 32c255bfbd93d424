package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rabbitonce/proxy/backoff"
)

// ErrRoomElsewhere ends the wait for a slot: another replica has a free one, and no message for it.
var ErrRoomElsewhere = errors.New("another replica has a free job slot")

const (
	vacancyName = "vacancy"
	// vacancyInterval is how often a replica with free slots or waiting messages reads the memo.
	vacancyInterval = time.Second
	// vacancyLife limits the passes to a replica that was killed.
	vacancyLife = 5 * time.Second
)

// vacancy moves waiting messages to where they can start. The broker fills a prefetch whether or not a slot is free, so one replica
// can hold them all. The replicas share one memo, in which one of them at a time says how many slots it has free. Free slots mean
// that the queue is empty, so a message that is passed on loses no place in it. While all replicas are full, nothing moves.
//
// A full replica keeps consuming, because it must still settle duplicates. It passes messages on through the work queue, because a
// requeue would count towards a delivery limit.
type vacancy struct {
	*Tracker
	offered bool // the memo may be this process's
}

func (v *vacancy) run(ctx context.Context) {
	for backoff.Sleep(ctx, vacancyInterval) == nil {
		callCtx, cancel := context.WithTimeout(ctx, readTimeout)
		v.step(callCtx)
		cancel()
	}
}

// step ignores errors: the store's gate reports an outage, and the next step tries again.
func (v *vacancy) step(ctx context.Context) {
	v.mu.Lock()
	free, waiting := v.roomLocked(), len(v.waiters)
	v.mu.Unlock()
	offer := ""
	if free > 0 && v.opts.CanStart != nil && v.opts.CanStart() {
		offer = fmt.Sprint(free, " ", v.process)
	}
	if offer == "" && !v.offered && waiting == 0 {
		return
	}
	texts, err := v.memos.Read(ctx, vacancyName)
	if err != nil {
		return
	}
	var room int
	var process string
	_, _ = fmt.Sscan(texts[0], &room, &process) // a missing memo offers no room
	v.offered = offer != ""
	if process != "" && process != v.process {
		v.passOn(room)
	} else if texts[0] != offer {
		_, _ = v.memos.Replace(ctx, vacancyName, texts[0], offer, vacancyLife)
	}
}

// passOn ends the waits that are first in line, but none that has only just begun: those of quick requests end by themselves.
func (v *vacancy) passOn(n int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.waiters = slices.DeleteFunc(v.waiters, func(w *waiter) bool {
		if n <= 0 || time.Since(w.began) < vacancyInterval/2 {
			return false
		}
		n, w.passed = n-1, true
		close(w.ended)
		return true
	})
}
