package pipeline

import (
	"context"
	"time"

	"rabbitonce/proxy/backoff"
)

const (
	// preStopLonging is how long after the answer consumption stands still for a service that is not seen gone.
	PreStopLonging = 5 * time.Minute
	// preStopProbe is the pause between two questions whether the service is gone: a container takes longer to restart.
	preStopProbe = 250 * time.Millisecond
)

// serviceRestarts returns when the service was gone and is back, or with the cause of ctx's end. Nothing is POSTed meanwhile
// that would find out, and an open gate is not asked.
func (q *Queue) ServiceRestarts(ctx context.Context) error {
	for q.ServiceGate.IsOpen() {
		probe, cancel := context.WithTimeout(ctx, q.ServiceGate.Patience)
		err := q.ServiceGate.Probe(probe)
		cancel()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			q.ServiceGate.Close(err)
			break
		}
		if err := backoff.Sleep(ctx, preStopProbe); err != nil {
			return err
		}
	}
	return q.ServiceGate.Wait(ctx)
}
