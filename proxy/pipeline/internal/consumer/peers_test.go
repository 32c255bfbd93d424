package consumer

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/replicas"
)

func TestWhichPeersWork(t *testing.T) {
	type listed = replicas.Consumers

	for name, c := range map[string]struct {
		check  peerCheck
		others listed
		want   bool
	}{
		"a healthy replica":          {peerCheck{others: 1}, listed{Healthy: 1}, true},
		"a killed replica":           {peerCheck{}, listed{Healthy: 1}, false},
		"a braked or paused replica": {peerCheck{others: 1}, listed{Impaired: 1}, false},
		"another program":            {peerCheck{others: 2}, listed{Impaired: 1}, true},
		"a program that stands by":   {peerCheck{others: 1, onlyToReplica: true}, listed{}, false},
		"a standby and a program":    {peerCheck{others: 2, onlyToReplica: true}, listed{Healthy: 1}, false},
		"both of them hidden":        {peerCheck{hidesStandbys: true, knowsProgram: true, onlyToReplica: true}, listed{Healthy: 1}, false},
		"a hidden standby":           {peerCheck{hidesStandbys: true}, listed{Healthy: 1, Impaired: 1}, true},
		"a hidden, braked standby":   {peerCheck{hidesStandbys: true}, listed{Impaired: 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c.check.hasSession = true

			var p peers
			for range checksToBelieve {
				must.Equal(t, "working while the list may lag", false, p.working)
				p.update(c.check, func() (listed, bool) { return c.others, true })
			}
			must.Equal(t, "working", c.want, p.working)
		})
	}
}
