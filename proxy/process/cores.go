package process

import (
	"context"
	"runtime"
	"time"
)

const (
	coresInterval = time.Second
	// A core is added above coresFull of the current cores, and removed below coresSpare of one core fewer. The gap prevents
	// oscillation, because the same work uses more CPU on more cores.
	coresFull, coresSpare = 0.9, 0.7
)

// corePacer adapts GOMAXPROCS to the load. Go spreads work over all cores even when one is enough, which costs a fifth of a message's
// CPU time under load, and a third at 100 messages a second.
type corePacer struct {
	spent func() time.Duration // the CPU time of the process; 0 if unavailable
	set   func(cores int)
	most  func() int // how many cores may be used now
}

// PaceCores adapts GOMAXPROCS until ctx ends, unless the operator has set it. Call it once per process.
func PaceCores(ctx context.Context, gomaxprocs string) {
	p := corePacer{
		spent: processTime,
		set:   func(cores int) { runtime.GOMAXPROCS(cores) },
		most:  func() int { runtime.SetDefaultGOMAXPROCS(); return runtime.GOMAXPROCS(0) }, // a limit may have changed
	}
	if gomaxprocs == "" && p.spent() > 0 {
		p.run(ctx)
	}
}

func (p *corePacer) run(ctx context.Context) {
	cores := 1
	p.set(cores)
	defer p.most()
	ticker := time.NewTicker(coresInterval)
	defer ticker.Stop()
	for before, last := p.spent(), time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		spent, now := p.spent(), time.Now()
		used := float64(spent-before) / float64(now.Sub(last))
		before, last = spent, now
		switch {
		case used > coresFull*float64(cores):
			cores = min(cores+1, p.most())
		case used < coresSpare*float64(cores-1):
			cores--
		default:
			continue
		}
		p.set(cores)
	}
}
