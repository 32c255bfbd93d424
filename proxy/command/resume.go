package command

import (
	"context"
	"flag"

	"rabbitonce/proxy/admin"
)

func resumeCommand() Command {
	return Command{
		Name:      "resume",
		Arguments: "QUEUE",
		Short:     "resume a paused or drained queue; if the brake is on, try the next message now",
		Long: `Calls the process at ADMIN_ADDR and ends every pause of the queue, if it has any. If the next message is delayed because too
many failed in a row (the brake), it is tried at once.` + controlExitCodes,
		setup: func(flags *flag.FlagSet) action {
			releaseBrake := flags.Bool("release-brake", false,
				"if the brake is on, let failures like the last one pass at full speed, "+
					"until a message succeeds or for 15 minutes")

			return func(ctx context.Context, c *invocation) error {
				if *releaseBrake {
					return controlQueue(ctx, c, admin.CallTimeout, "/resume?release_brake=true")
				}
				return controlQueue(ctx, c, admin.CallTimeout, "/resume")
			}
		},
	}
}
