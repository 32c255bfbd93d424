package process

import (
	"context"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/dedup/claimtable"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
)

// examineStore returns the store's warnings, and notes those risks of Redis that deserve a notice.
func (p *Process) examineStore(ctx context.Context) ([]string, error) {
	warnings, err := p.Store.Warnings(ctx)
	if err != nil || dedup.TableOf(p.Store) != nil {
		return warnings, err
	}
	if len(warnings) == 0 { // a sound server is spared more commands
		p.storeRisks.Store(nil)
		return nil, nil
	}

	servers, err := p.Store.Examine(ctx)
	if err != nil {
		return warnings, err
	}

	var risks []claimtable.Warning
	for _, server := range servers {
		server.Address = "" // so that equal primaries have equal risks
		for _, risk := range server.CertainRisks(p.Cfg.Dedup.WaitReplicas) {
			if !slices.Contains(risks, risk) {
				risks = append(risks, risk)
			}
		}
	}
	p.storeRisks.Store(&risks)
	return warnings, nil
}

// storeRisksOf returns the noted risks, unless the queue's settings say that its service skips repeats by itself.
func (p *Process) storeRisksOf(queue *config.Queue) []claimtable.Warning {
	policy := queue.Forward.OnUnknown
	hasInbox := policy == forward.UnknownRetry || policy == forward.UnknownTable

	if risks := p.storeRisks.Load(); risks != nil && !hasInbox {
		return *risks
	}
	return nil
}
