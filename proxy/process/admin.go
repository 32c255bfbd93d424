package process

import (
	"context"
)

// WaitDrained returns when every queue stands still. The error is errResumed, or the cause of ctx's end.
func (p *Process) WaitDrained(ctx context.Context) error {
	for _, q := range p.Queues {
		if err := q.Pauses().WaitDrained(ctx); err != nil {
			return err
		}
	}
	return nil
}
