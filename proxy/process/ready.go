package process

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// drained tells whether somebody has asked for a drain, and no queue was resumed since.
func (p *Process) drained() bool {
	for _, q := range p.Queues {
		if !q.Pauses().Has(status.PauseDrain) && !q.Pauses().Has(status.PausePreStop) {
			return false
		}
	}
	return len(p.Queues) > 0
}

// notReady says why the pod should get no traffic; empty when it should.
func (p *Process) notReady() []string {
	if p.draining.Load() || p.drained() {
		return []string{"draining"}
	}
	var all []string
	need := func(required, name string, part *flow.Dependency) {
		if s := part.Status(); slices.Contains(p.Cfg.ReadyRequires, required) && !s.Up {
			all = append(all, name+": "+s.Problem)
		}
	}
	need(config.ReadyStore, "store", p.StoreGate.Dependency)
	for _, q := range p.Queues {
		need(config.ReadyBroker, "consumer of queue "+q.Config().Name, q.Dependencies().Consumer)
		need(config.ReadyService, "service of queue "+q.Config().Name, q.ServiceGate().Dependency)
	}
	return all
}

// serveReady answers 503, with the reasons, while the pod should get no traffic.
func (p *Process) ServeReady(w http.ResponseWriter, _ *http.Request) {
	if why := p.notReady(); len(why) > 0 {
		http.Error(w, strings.Join(why, "\n"), http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}
