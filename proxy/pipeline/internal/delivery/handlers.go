package delivery

import (
	"sync"

	"rabbitonce/proxy/flow"
)

// Handlers tracks a queue's goroutines. Shutdown waits for all of them. A pause waits only for those that hold a delivery, and
// not for background writes, which are started with Go.
type Handlers struct {
	sync.WaitGroup
	InFlight flow.InFlight
}

// Start runs the handler of a delivery.
func (g *Handlers) Start(handler func()) {
	g.enter()
	go func() {
		defer g.leave()
		handler()
	}()
}

func (g *Handlers) enter() {
	g.InFlight.Enter()
	g.Add(1)
}

func (g *Handlers) leave() {
	g.InFlight.Leave()
	g.Done()
}
