package process

import (
	"context"
	"runtime"
	"time"
)

const (
	// coresPause is the time between two looks at what the process has used.
	coresPause = time.Second
	// coresFull and coresSpare are the parts of the cores in use above which there is one more, and of all but one below which there is
	// one less. What runs on more cores uses more, so they are far enough apart to stay with what was chosen.
	coresFull, coresSpare = 0.9, 0.7
)

// corePacer sets GOMAXPROCS by what the process uses. Go spreads work over all cores it may use, even when one can do it: waking
// threads and looking for work took a fifth of the CPU of a message under load, and a third at 100 messages a second.
type corePacer struct {
	spent func() time.Duration // the CPU time of the process; 0 where the system does not tell
	set   func(cores int)
	most  func() int // how many cores may be used now
}

// paceCores works until ctx ends, and then leaves all cores to the process; not at all when the operator has set GOMAXPROCS. It is called
// once a process.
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
	ticker := time.NewTicker(coresPause)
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
