package flow

import (
	"net/http"
	"sync"
	"time"

	"rabbitonce/forward"
)

// A shape (message.Shape) is a number that is equal for messages of one kind.
//
// A broken service also fails messages like those that it used to accept. If the service fails only a shape that has
// never succeeded, the messages are the likelier cause, and the brake's pauses stay short. That is a guess, so it holds
// for a limited number of messages.
//
// The brake itself stays on, because a response cannot tell bad messages from a bad release. Trying later messages
// first would tell, but would reorder the queue.
const (
	shortPause     = time.Second
	maxShortPauses = 200 // until the next success

	maxShapes = 1024

	// Computing a shape parses the body. So after a burst of sampleBurst successes, only one success in each
	// sampleInterval is sampled.
	sampleInterval = 100 * time.Millisecond
	sampleBurst    = 100
)

// shapeSet is a set of at most maxShapes shapes. The zero value is empty.
type shapeSet map[uint64]struct{}

// add inserts a shape, unless the set is full.
func (s *shapeSet) add(shape uint64) {
	if *s == nil {
		*s = shapeSet{}
	}
	if !s.isFull() {
		(*s)[shape] = struct{}{}
	}
}

func (s *shapeSet) contains(shape uint64) bool {
	_, found := (*s)[shape]
	return found
}

func (s *shapeSet) isFull() bool { return len(*s) >= maxShapes }

// goodShapes remembers the shapes of messages that succeeded.
type goodShapes struct {
	mu         sync.Mutex
	known      shapeSet
	nextSample time.Time
}

// learn remembers the shape of a message that succeeded, if a sample is due.
func (g *goodShapes) learn(now time.Time, computeShape func() uint64) {
	reserved := g.reserveSample(now)
	if !reserved {
		return
	}

	shape := computeShape() // outside the lock, because it parses the body

	g.mu.Lock()
	defer g.mu.Unlock()
	g.known.add(shape)
}

// reserveSample reports whether a shape may be computed now, and if so counts it against the sampling rate.
func (g *goodShapes) reserveSample(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	if now.Before(g.nextSample) || g.known.isFull() {
		return false
	}

	// While nextSample lags behind the clock, samples may follow at once. Limit such a burst to sampleBurst samples.
	earliest := now.Add(-sampleBurst * sampleInterval)
	if g.nextSample.Before(earliest) {
		g.nextSample = earliest
	}

	g.nextSample = g.nextSample.Add(sampleInterval)
	return true
}

// isUnfamiliar reports whether only messages of other shapes have succeeded. It returns false if no shape is known yet,
// or if there are too many to remember.
func (g *goodShapes) isUnfamiliar(shape uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()

	canTell := len(g.known) > 0 && !g.known.isFull()
	return canTell && !g.known.contains(shape)
}

// contentCanCause reports whether the content of a message can be the cause of res. A wrong path, wrong credentials or
// a timeout say nothing about the content.
func contentCanCause(res forward.Result) bool {
	rejectedByService := res.Outcome == forward.Reject && res.Status != 0
	serverError := res.Outcome == forward.Fail && res.Status >= http.StatusInternalServerError
	return rejectedByService || serverError
}

// evidence collects what a streak of failures says about its cause.
type evidence struct {
	unfamiliarShapes shapeSet // shapes that have failed, and have never succeeded
	serviceFailures  int      // failures that point to the service or a setting
	shortPauses      int      // how many the brake has made
}

// add records a failure, and reports whether it points to bad messages, so that the brake's next pause may be short.
func (e *evidence) add(f Failure) (blamesMessages bool) {
	if !f.unfamiliar { // nothing sets the message apart from those that succeeded, so suspect the service
		e.serviceFailures++
		return false
	}

	// The first failure of a shape proves nothing, because in some queues every message has a shape of its own.
	failedBefore := e.unfamiliarShapes.contains(f.shape)
	e.unfamiliarShapes.add(f.shape)

	serviceIsSuspect := e.serviceFailures >= brakeEarly
	return failedBefore && !serviceIsSuspect && e.shortPauses < maxShortPauses
}
