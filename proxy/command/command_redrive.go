package command

import (
	"context"
	"errors"
	"flag"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/redrive"
	"rabbitonce/proxy/republish"
)

func redriveCommand() Command {
	return Command{
		Name: "redrive", Arguments: "QUEUE", Short: "put the dead letters of a queue back to work",
		Long: `
Each letter of QUEUE that is in its dead-letter queue now is published to QUEUE, confirmed, and then acknowledged, the
oldest first. Its attempts and RETRY_MAX_AGE start again. Letters that are not asked for, and those of other queues, stay.
It works from the environment of the running program and needs neither that nor the store. It can be interrupted
at any point, also by kill -9: at worst a letter is in both queues, and its record makes one execution of it.
Letters of reason unknown-outcome may have been done: look into the service before, or leave them out with --reason. Those that were done: --delete.
Exit code: 0; 1 when it was interrupted, something failed, or an ID of --id was not found; 2 for wrong arguments.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			o := &redrive.Options{}
			flags.StringVar(&o.From, "from", "", "take the letters from this `queue`; the default is DEADLETTER_QUEUE")
			flags.Var(&o.Reasons, "reason", "only letters of these `reasons`, comma-separated: "+strings.Join(republish.RedriveReasons(), ", "))
			flags.Var(&o.IDs, "id", "only letters with these message `IDs`, comma-separated (\\, for a comma in an ID); may be given more than once")
			flags.IntVar(&o.Limit, "limit", 0, "at most `N` letters; 0 is all")
			flags.Float64Var(&o.Rate, "rate", redrive.DefaultRate, "at most `N` letters a second; 0 is as fast as the broker confirms them, and not in order")
			flags.BoolVar(&o.DryRun, "dry-run", false, "list what would be put back, and put nothing back")
			flags.BoolVar(&o.Delete, "delete", false, "delete the letters instead, for good: of work that was done after all, or that nobody wants. Only with --id")
			flags.BoolVar(&o.Json, "json", false, "print JSON, one object a line; the last one is the summary")
			return func(ctx context.Context, c *invocation) error { return redriveQueue(ctx, c, o) }
		},
	}
}

func redriveQueue(ctx context.Context, c *invocation, o *redrive.Options) error {
	if err := o.Validate(answer.OnCommandLine); err != nil {
		return err
	}
	cfg, err := config.Load(c.environ, c.version)
	if err != nil {
		return err
	}
	q, err := cfg.QueueNamed(c.args[0])
	if err != nil {
		return err
	}
	r, err := redrive.Prepare(q, o, answer.OnCommandLine)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal has its usual effect
	hard, end := redrive.GraceAfter(ctx)
	defer end()
	out := &redrive.Output{Out: c.out, Notes: c.notes, Json: o.Json, Began: time.Now()}
	err = r.Execute(ctx, hard, cfg, o, out)
	return errors.Join(err, out.Summary(&r.Report))
}
