package check

import (
	"context"
	"net/http"
	"time"

	"rabbitonce/proxy/admin"
	answerpkg "rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

// processPatience bounds what is asked of the running process, which is an extra: it may not be there.
const processPatience = 2 * time.Second

// Process asks the process that runs with the same environment, if there is one, why its queues do not go on as usual:
// a pause, or messages that the service refuses, are seen nowhere else.
func Process(ctx context.Context, environ []string, cfg *config.Config) []Finding {
	ctx, cancel := context.WithTimeout(ctx, processPatience)
	defer cancel()
	var all []Finding
	for _, name := range cfg.QueueNames {
		var answer admin.FailuresAnswer
		if err := admin.Call(ctx, environ, 0, http.MethodGet, admin.QueuePath(name)+"/messages", nil, &answer); err != nil {
			return append(all, about("process").info("a running one was not asked: %v", err))
		}
		subject := about("process of " + name)
		if len(answer.Notices) == 0 {
			all = append(all, subject.ok("consumes the queue"))
		}
		for _, n := range answer.Notices {
			what := n.What
			if n.Said != "" {
				what += " (" + answerpkg.OneLine(n.Said) + ")"
			}
			all = append(all, subject.warn(what, n.RemedyFor(name)))
		}
	}
	return all
}
