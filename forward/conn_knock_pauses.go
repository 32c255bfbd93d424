package forward

import (
	"slices"
	"sync"
	"time"
)

// No event tells that a server has read a knock, so the request looks again and again. A worker that has accepted it
// stands idle until the next look, and each look costs CPU. So the pauses grow with the time waited, and of the requests
// in the listen queue only the first looks often.
const (
	shortestPause = 20 * time.Microsecond
	timerPause    = time.Millisecond // the shortest that a timer keeps
	longestPause  = 100 * time.Millisecond
)

// pauseAfter returns the pause of a request that has waited for so long. isBehind says that others will be accepted first.
func pauseAfter(waited time.Duration, isBehind bool) time.Duration {
	share := waited / 32
	if isBehind {
		share = waited / 8
	}

	atFirst := min(max(waited/2, shortestPause), timerPause)
	return min(max(atFirst, share), longestPause)
}

// pauses are those of one request's wait.
type pauses struct {
	line     *line
	since    time.Time     // the start of the wait, or when the request became the first in the line
	isQueued bool          // the connection was in the listen queue at the latest look
	isFirst  chan struct{} // its place in the line, which is closed when it is the first; nil outside the line
	isBehind bool
}

// sleep makes the next pause. It ends early when the request becomes the first in the line.
func (p *pauses) sleep() {
	pause := pauseAfter(time.Since(p.since), p.isBehind)
	if pause < timerPause {
		sleepBriefly(pause)
		return
	}

	if p.isQueued && p.isFirst == nil {
		p.isFirst = p.line.join()
		p.isBehind = true
	}
	if !p.isBehind {
		time.Sleep(pause)
		return
	}

	select {
	case <-time.After(pause):
	case <-p.isFirst:
		p.isBehind = false
		p.since = time.Now()
	}
}

func (p *pauses) leaveLine() {
	if p.isFirst != nil {
		p.line.leave(p.isFirst)
	}
}

// line has a client's requests that wait in the listen queue, oldest first. It is safe for concurrent use.
type line struct {
	mu     sync.Mutex
	places []chan struct{}
}

// join returns a place at the end of the line, which is closed when it is the first.
func (l *line) join() (place chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()

	place = make(chan struct{})
	l.places = append(l.places, place)
	if len(l.places) == 1 {
		close(place)
	}
	return place
}

func (l *line) leave(place chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()

	i := slices.Index(l.places, place)
	l.places = slices.Delete(l.places, i, i+1)
	if i == 0 && len(l.places) > 0 {
		close(l.places[0])
	}
}
