package command

import (
	"context"
	"flag"
	"net/http"
	"time"

	"rabbitonce/proxy/admin"
)

func drainCommand() Command {
	return Command{
		Name: "drain", Short: "stop consuming all queues and wait until nothing is under way",
		Long: `It tells the running process, at ADMIN_ADDR, and returns when every request has ended and is recorded and acknowledged. The process lives on,
with /readyz at 503, until SIGTERM, "rabbitonce drain --undo", or "rabbitonce resume QUEUE" for each queue. A restart resumes.
Exit code 0 when nothing is under way; 1 when the process cannot be reached, a queue was resumed meanwhile, or --timeout is over (the queues stay
paused then); 2 for a mistake in the command line or the configuration.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			timeout := flags.Duration("timeout", 0, "how long to wait at most; 0 is as long as it takes")
			undo := flags.Bool("undo", false, "let the queues go on; those that were paused one by one stay paused")
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error { return drain(ctx, c, *timeout, *undo, *asJSON) }
		},
	}
}

func drain(ctx context.Context, c *invocation, timeout time.Duration, undo, asJSON bool) error {
	method, bound := http.MethodPost, timeout
	if undo {
		method, bound = http.MethodDelete, admin.CallTimeout
	}
	var answer admin.QueuesAnswer
	err := admin.Call(ctx, c.environ, bound, method, "/drain", nil, &answer)
	return printOrder(c.out, asJSON, err, answer, func() {
		for _, q := range answer.Queues {
			printPause(c.out, q)
		}
	})
}
