package check

import (
	"slices"
	"strings"
	"sync"

	"rabbitonce/proxy/config"
)

// inParallel runs checks side by side and returns their findings in order.
func InParallel(checks ...func() []Finding) []Finding {
	found := make([][]Finding, len(checks))
	var work sync.WaitGroup
	for i, c := range checks {
		work.Go(func() { found[i] = c() })
	}
	work.Wait()
	return slices.Concat(found...)
}

// Config reports what Load would say.
func Config(cfg *config.Config, problems []string) []Finding {
	const subject = about("configuration")
	var all []Finding
	for _, p := range problems {
		all = append(all, subject.fail(p, ""))
	}
	for _, n := range cfg.Notes {
		all = append(all, subject.info("%s", n))
	}
	for _, w := range cfg.Warnings {
		all = append(all, subject.warn(w, ""))
	}
	if len(problems) == 0 {
		all = append([]Finding{subject.ok("%d queue(s): %s", len(cfg.Queues), strings.Join(cfg.QueueNames, ", "))}, all...)
	}
	return all
}
