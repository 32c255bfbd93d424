package flow

import (
	"net/http"
	"sync"
	"time"

	"rabbitonce/forward"
)

// A shape (message.Shape) is equal for messages of one kind.
// A broken service also fails messages like those that it used to accept. If it fails only a shape that has never succeeded, the
// messages are the likelier cause, and the brake's pauses stay short. That is a guess, so it holds for a limited number of messages.
// The brake itself stays on, because a response cannot tell bad messages from a bad release. Trying later messages first would
// tell, but would reorder the queue.
const (
	shortPause     = time.Second
	maxShortPauses = 200 // until the next success

	maxShapes = 1024
	// A shape costs a parse of the body, so only one success in each sampleInterval is looked at, after a burst of sampleBurst.
	sampleInterval = 100 * time.Millisecond
	sampleBurst    = 100
)

// shapeSet is a set of at most maxShapes shapes.
type shapeSet map[uint64]struct{}

// add reports whether the set had the shape already.
func (s *shapeSet) add(shape uint64) (had bool) {
	if *s == nil {
		*s = shapeSet{}
	}
	if _, had = (*s)[shape]; len(*s) < maxShapes {
		(*s)[shape] = struct{}{}
	}
	return had
}

// goodShapes remembers the shapes of messages that succeeded.
type goodShapes struct {
	mu         sync.Mutex
	known      shapeSet
	nextSample time.Time
}

func (g *goodShapes) learn(now time.Time, shape func() uint64) {
	g.mu.Lock()
	due := !now.Before(g.nextSample) && len(g.known) < maxShapes
	if due {
		if earliest := now.Add(-sampleBurst * sampleInterval); g.nextSample.Before(earliest) {
			g.nextSample = earliest
		}
		g.nextSample = g.nextSample.Add(sampleInterval)
	}
	g.mu.Unlock()
	if due {
		found := shape()
		g.mu.Lock()
		defer g.mu.Unlock()
		g.known.add(found)
	}
}

// lacks is false while no shape is known, and when there are too many to tell.
func (g *goodShapes) lacks(shape uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, known := g.known[shape]
	return !known && len(g.known) > 0 && len(g.known) < maxShapes
}

// blamesMessage reports whether the content of a message can cause res. A wrong path or login, or a timeout, says nothing about it.
func blamesMessage(res forward.Result) bool {
	return res.Outcome == forward.Reject && res.Status != 0 || res.Outcome == forward.Fail && res.Status >= http.StatusInternalServerError
}

// evidence is what the failures in a row say about their cause.
type evidence struct {
	unfamiliar  shapeSet
	others      int // failures that point to the service or a setting
	shortPauses int
}

// add reports whether f points to bad messages. The first of a shape does not: in some queues every message has its own.
func (e *evidence) add(f Failure) (badMessages bool) {
	if !f.unfamiliar {
		e.others++
		return false
	}
	return e.unfamiliar.add(f.shape) && e.others < brakeEarly && e.shortPauses < maxShortPauses
}
