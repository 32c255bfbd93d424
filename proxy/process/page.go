package process

import (
	"rabbitonce/proxy/status"
)

// Snapshots are the queues' as they are now.
func (p *Process) Snapshots() (status.Status, []status.Snapshot) {
	s := p.Status()
	all := make([]status.Snapshot, len(s.Queues))
	for i, q := range s.Queues {
		all[i] = status.Snapshot{Status: s, Queue: q, Recent: p.History.Recent(i), Failures: p.Queues[i].RecentFailures()}
	}
	return s, all
}
