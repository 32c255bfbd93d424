package pipeline

import (
	"errors"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
)

// parking knows how publishing to a queue's wait queues goes. After a failure nothing is moved for a growing while:
// what cannot wait elsewhere can wait here. Safe for concurrent use.
type parking struct {
	Part *flow.Dependency

	mu     sync.Mutex
	pauses backoff.Backoff
	until  time.Time // nothing is moved before
}

func newParking(p *flow.Dependency) *parking {
	return &parking{Part: p, pauses: backoff.Backoff{First: time.Second, Last: 30 * time.Second}}
}

func (p *parking) mayTry() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !time.Now().Before(p.until)
}

func (p *parking) succeeded() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pauses.Reset()
	p.until = time.Time{}
	p.Part.Up()
}

// idle forgets a failure when nothing is left that waits: there is nothing to move, and what was in the way may be gone.
func (p *parking) idle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Part.Up()
}

// failed notes why a message could not be moved. That the delivery has to go back is no failure.
func (p *parking) failed(err error) {
	for _, end := range []error{session.ErrEnded, ErrDraining, errPaused, flow.ErrPaused, ErrGraceOver, publish.ErrClosing} {
		if errors.Is(err, end) {
			return
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); now.After(p.until) { // failures at the same time are one
		p.until = now.Add(p.pauses.Next())
	}
	p.Part.Down(err)
}
