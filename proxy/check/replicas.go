package check

import (
	"context"
	"fmt"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/replicas"
)

// checkReplicas reports pauses of all replicas, and consumers that do not use this store. It leaves outages to the
// checks of the store and the broker.
func checkReplicas(ctx context.Context, cfg *config.Config) (findings []finding) {
	isInvalid := len(cfg.Dedup.Validate()) > 0 || len(cfg.BrokerConfig.Validate()) > 0
	if isInvalid || cfg.Dedup.Store == dedup.StoreMemory {
		return nil
	}

	store, err := config.OpenStore(cfg)
	if err != nil {
		return nil
	}
	defer func() { _ = store.Close() }()

	reports, err := replicas.ListAll(ctx, cfg, cfg.Queues, store)
	if err != nil {
		return judgeUnreadableReplicas(ctx, cfg, store, err)
	}

	for _, report := range reports {
		findings = append(findings, judgeReplicas(report)...)
	}
	return findings
}

// judgeUnreadableReplicas reports a store that accepts claims, but in which the pause of all replicas cannot be read.
func judgeUnreadableReplicas(ctx context.Context, cfg *config.Config, store *dedup.Store, readErr error) []finding {
	if err := store.Probe(ctx, config.ProbeKey(cfg)); err != nil {
		return nil
	}

	const subject = findingSubject("replicas")
	enforces := func(queue config.Queue) bool { return queue.Dedup.Mode != dedup.ModeObserve }
	if cfg.Dedup.OnStoreDown == dedup.StoreDownForward || !slices.ContainsFunc(cfg.Queues, enforces) {
		return []finding{subject.warn("a pause of all replicas would be missed, because "+readErr.Error(), noRemedy)}
	}
	return []finding{subject.failWith(fmt.Errorf("no message is sent, because %w", readErr))}
}

// judgeReplicas turns the list of a queue's replicas into findings.
func judgeReplicas(report *replicas.Report) (findings []finding) {
	subject := findingSubject("replicas of " + report.Queue)

	if report.Pause != nil {
		remedy := "if the pause is no longer needed, run " + replicas.ResumeCommand(report.Queue)
		findings = append(findings, subject.warn("all are paused "+report.Pause.Detail(), noRemedy).advise(remedy))
	}

	running := report.Running()
	hasOthers := report.OtherConsumers != nil && *report.OtherConsumers > 0

	switch {
	case hasOthers && running > 0:
		findings = append(findings, subject.warn(replicas.OthersText(*report.OtherConsumers), noRemedy).advise(replicas.OthersRemedy))
	case hasOthers: // expected before the first start, beside the consumer that is to be replaced
		findings = append(findings, subject.info("%s", replicas.OthersText(*report.OtherConsumers)))
	case running > 0:
		registered := subject.ok("%d registered in this store", running)
		if report.OtherConsumers != nil {
			registered.onlyReplicasOn = report.Queue
		}
		findings = append(findings, registered)
	}
	return findings
}
