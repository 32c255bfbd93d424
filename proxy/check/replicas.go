package check

import (
	"context"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/replicas"
)

// checkReplicas reports pauses of all replicas, and consumers that do not use this store. It reports no failures: the
// checks of the store and the broker do that.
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
		return nil
	}

	for _, report := range reports {
		findings = append(findings, judgeReplicas(report)...)
	}
	return findings
}

// judgeReplicas turns the list of a queue's replicas into findings.
func judgeReplicas(report *replicas.Report) (findings []finding) {
	subject := findingSubject("replicas of " + report.Queue)

	if report.Pause != nil {
		remedy := "if the pause is no longer needed, run " + replicas.ResumeCommand(report.Queue)
		findings = append(findings, subject.warn("all are paused "+report.Pause.Detail(), remedy))
	}

	running := report.Running()
	hasOthers := report.OtherConsumers != nil && *report.OtherConsumers > 0

	switch {
	case hasOthers && running > 0:
		findings = append(findings, subject.warn(replicas.OthersText(*report.OtherConsumers), replicas.OthersRemedy))
	case hasOthers: // expected before the first start, beside the consumer that is to be replaced
		findings = append(findings, subject.info("%s", replicas.OthersText(*report.OtherConsumers)))
	case running > 0:
		findings = append(findings, subject.ok("%d registered in this store", running))
	}
	return findings
}
