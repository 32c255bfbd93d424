package admin

import (
	"context"
)

// missing is what keeps the process from being ready; nothing when it is.
func (c *healthClient) Missing(ctx context.Context, process bool) []string {
	if _, err := c.Get(ctx, "/readyz"); err != nil {
		return []string{err.Error()}
	}
	if process {
		return nil
	}
	s, err := c.Status(ctx)
	if err != nil {
		return []string{err.Error()}
	}
	for _, q := range s.Queues {
		if !q.Consumer.Up {
			return append([]string{}, s.Missing...)
		}
	}
	return nil
}
