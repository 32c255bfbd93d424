package command

import (
	"context"
	"flag"

	"rabbitonce/proxy/admin"
)

func pauseCommand() Command {
	return Command{
		Name:      "pause",
		Arguments: "QUEUE",
		Short:     "stop consuming a queue until it is resumed",
		Long: `Calls the process at ADMIN_ADDR. Requests in flight finish and are recorded and acknowledged; waiting deliveries return to
the queue. Other replicas keep consuming, and a restart ends the pause.` + controlExitCodes,
		setup: func(flags *flag.FlagSet) action {
			wait := flags.Bool("wait", false, "wait until the queue has no request in flight")
			timeout := flags.Duration("timeout", 0,
				"with --wait: maximum time to wait, 0 for no limit. The queue stays paused after a timeout")

			return func(ctx context.Context, c *invocation) error {
				if *wait {
					return controlQueue(ctx, c, *timeout, "/pause?wait=true")
				}
				return controlQueue(ctx, c, admin.CallTimeout, "/pause")
			}
		},
	}
}
