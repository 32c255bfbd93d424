package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"rabbitonce/proxy/admin"
	answerpkg "rabbitonce/proxy/answer"
	"rabbitonce/proxy/status"
)

func pauseCommand() Command {
	return Command{
		Name: "pause", Arguments: "QUEUE", Short: "stop consuming a queue, until it is resumed",
		Long: `It tells the running process, at ADMIN_ADDR. Requests under way end and are recorded and acknowledged; what only waits goes back to the
queue. The pause is this process's own: other replicas go on, and a restart resumes.
Exit code 0 when it is so; 1 when the process cannot be reached; 2 for a mistake in the command line or the configuration.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			wait := flags.Bool("wait", false, "return only when no request of the queue is under way any more")
			timeout := flags.Duration("timeout", 0, "with --wait: how long to wait at most; 0 is as long as it takes. The queue stays paused all the same")
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error {
				path := admin.QueuePath(c.args[0]) + "/pause"
				bound := admin.CallTimeout
				if *wait {
					path, bound = path+"?wait=true", *timeout
				}
				var answer admin.QueueAnswer
				err := admin.Call(ctx, c.environ, bound, http.MethodPost, path, nil, &answer)
				return printOrder(c.out, *asJSON, err, answer, func() { printPause(c.out, answer.Queue) })
			}
		},
	}
}

func resumeCommand() Command {
	return Command{
		Name: "resume", Arguments: "QUEUE", Short: "consume a queue again that was paused or drained; under the brake, try the next message now",
		Long: `It tells the running process, at ADMIN_ADDR, and takes every pause of the queue away, whoever asked for it. Where messages in a row did not end
done and the next one waits for minutes (the brake), it is tried at once.
Exit code 0 also when the queue was not paused; 1 when the process cannot be reached; 2 for a mistake in the command line or the configuration.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error {
				var answer admin.QueueAnswer
				err := admin.Call(ctx, c.environ, admin.CallTimeout, http.MethodPost, admin.QueuePath(c.args[0])+"/resume", nil, &answer)
				return printOrder(c.out, *asJSON, err, answer, func() { printPause(c.out, answer.Queue) })
			}
		},
	}
}

// printOrder prints the answer to an order, or why there is none.
func printOrder(out io.Writer, asJSON bool, err error, answer any, text func()) error {
	switch {
	case asJSON && err != nil:
		return errors.Join(err, answerpkg.PrintJSON(out, answerpkg.Error{err.Error()}))
	case asJSON:
		return answerpkg.PrintJSON(out, answer)
	case err == nil:
		text()
	}
	return err
}

// printPause prints whether a queue is paused, on a line.
func printPause(out io.Writer, q status.Queue) {
	state := "not paused"
	var reasons []string
	for _, p := range q.Paused {
		reasons = append(reasons, fmt.Sprintf("%s since %s", p.Why, p.Since.Format(time.RFC3339)))
	}
	if len(reasons) > 0 {
		state = "paused (" + strings.Join(reasons, ", ") + ")"
	}
	_, _ = fmt.Fprintf(out, "queue %s: %s; %d request(s) under way, %d delivery(s) held\n", q.Name, state, q.InFlight, q.Waiting)
}
