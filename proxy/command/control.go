package command

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/status"
)

const controlExitCodes = "\nExit code 0 on success; 1 if the process is unreachable; 2 for invalid arguments or configuration."

func pauseCommand() Command {
	return Command{
		Name: "pause", Arguments: "QUEUE", Short: "stop consuming a queue until it is resumed",
		Long: `Calls the process at ADMIN_ADDR. Requests in flight finish and are recorded and acknowledged; waiting deliveries return to
the queue. Other replicas keep consuming, and a restart ends the pause.` + controlExitCodes,
		setup: func(flags *flag.FlagSet) action {
			wait := flags.Bool("wait", false, "wait until the queue has no request in flight")
			timeout := flags.Duration("timeout", 0, "with --wait: maximum time to wait, 0 for no limit. The queue stays paused after a timeout")
			return func(ctx context.Context, c *invocation) error {
				if *wait {
					return controlQueue(ctx, c, *timeout, "/pause?wait=true")
				}
				return controlQueue(ctx, c, admin.CallTimeout, "/pause")
			}
		},
	}
}

func resumeCommand() Command {
	return Command{
		Name: "resume", Arguments: "QUEUE", Short: "resume a paused or drained queue; if the brake is on, try the next message now",
		Long: `Calls the process at ADMIN_ADDR and ends every pause of the queue, if it has any. If the next message is delayed because too
many failed in a row (the brake), it is tried at once.` + controlExitCodes,
		setup: func(flags *flag.FlagSet) action {
			release := flags.Bool("release-brake", false,
				"if the brake is on, let failures like the last one pass at full speed, until a message succeeds or for 15 minutes")
			return func(ctx context.Context, c *invocation) error {
				if *release {
					return controlQueue(ctx, c, admin.CallTimeout, "/resume?release_brake=true")
				}
				return controlQueue(ctx, c, admin.CallTimeout, "/resume")
			}
		},
	}
}

func drainCommand() Command {
	return Command{
		Name: "drain", Short: "stop consuming all queues and wait until no request is in flight",
		Long: `Calls the process at ADMIN_ADDR and returns when every request and every accepted job is finished and recorded. The process keeps
running, with /readyz at 503, until SIGTERM, "rabbitonce drain --undo", or "rabbitonce resume QUEUE" for each queue. A restart resumes.
Exit code 0 once drained; 1 if the process is unreachable, a queue was resumed meanwhile, or --timeout expired (the queues stay
paused); 2 for invalid arguments or configuration.`,
		setup: func(flags *flag.FlagSet) action {
			timeout := flags.Duration("timeout", 0, "maximum time to wait, 0 for no limit")
			undo := flags.Bool("undo", false, "resume the queues, except those that were paused individually")
			return func(ctx context.Context, c *invocation) error {
				method, limit := http.MethodPost, *timeout
				if *undo {
					method, limit = http.MethodDelete, admin.CallTimeout
				}
				return callAdmin(ctx, c, limit, method, "/drain", nil, func(a admin.QueuesAnswer) { printPauses(c, a.Queues...) })
			}
		},
	}
}

func logLevelCommand() Command {
	return Command{
		Name: "log-level", Arguments: "[LEVEL]", Short: "show or change the log level of the running process",
		Long: "Calls the process at ADMIN_ADDR. LEVEL is debug, info, warn or error. A restart restores LOG_LEVEL." + controlExitCodes,
		setup: withoutFlags(func(ctx context.Context, c *invocation) error {
			method, body := http.MethodGet, any(nil)
			if len(c.args) > 0 {
				method, body = http.MethodPut, admin.LevelAnswer{Level: c.args[0]}
			}
			return callAdmin(ctx, c, admin.CallTimeout, method, "/log-level", body, func(a admin.LevelAnswer) { c.printf("%s\n", a.Level) })
		}),
	}
}

func controlQueue(ctx context.Context, c *invocation, timeout time.Duration, route string) error {
	path := admin.QueuePath(c.args[0]) + route
	return callAdmin(ctx, c, timeout, http.MethodPost, path, nil, func(a admin.QueueAnswer) { printPauses(c, a.Queue) })
}

// callAdmin calls the admin API and prints its response, as JSON or with printText.
func callAdmin[T any](ctx context.Context, c *invocation, timeout time.Duration, method, path string, body any, printText func(T)) error {
	var response T
	if err := admin.Call(ctx, c.environ, timeout, method, path, body, &response); err != nil {
		return err
	}
	if c.json {
		return answer.PrintJSON(c, response)
	}
	printText(response)
	return nil
}

func printPauses(c *invocation, queues ...status.Queue) {
	if len(queues) == 0 {
		c.printf("this process consumes no queue; publishing continues\n")
	}
	for _, q := range queues {
		var reasons []string
		for _, p := range q.Paused {
			reasons = append(reasons, fmt.Sprintf("%s since %s", p.Why, p.Since.Format(time.RFC3339)))
		}
		state := "not paused"
		if len(reasons) > 0 {
			state = "paused (" + strings.Join(reasons, ", ") + ")"
		}
		if q.Brake != nil {
			state += "; the brake is on"
		}
		if q.Jobs != nil {
			state += fmt.Sprintf("; %d job(s) running", q.Jobs.Running)
		}
		c.printf("queue %s: %s; %d request(s) in flight, %d message(s) waiting in this replica\n", q.Name, state, q.InFlight, q.Waiting)
	}
}
