package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters"
	"rabbitonce/proxy/internal/deadletters/letter"
)

const (
	fromUsage = "read the dead letters from this `queue` instead of DEADLETTER_QUEUE"
	rateUsage = "at most `N` dead letters per second; 0 is unlimited and does not keep the order"

	deadLettersExitCodes = `
Needs the environment of the rabbitonce process, but not the process. It is safe to interrupt, and to run again.
Exit code 0; 1 after a failure, a refusal or an interruption, or if dead letters were not found or another reader holds some;
2 for invalid arguments or configuration.`
)

// deadLettersCommand without an action shows the groups.
func deadLettersCommand() Command {
	actions := []Command{
		groupsAction(), listAction(), showAction(), retryAction(), editAction(), doneAction(), discardAction(), exportAction(), importAction(),
	}
	var long strings.Builder
	long.WriteString("Without an action, shows the groups. For the others: rabbitonce dead-letters ACTION QUEUE\n")
	for i := range actions {
		a := &actions[i]
		fmt.Fprintf(&long, "  %-21s %s\n", a.Name+" "+a.Arguments, a.Short)
		a.Name, a.Long = "dead-letters "+a.Name, a.Long+deadLettersExitCodes
	}
	return Command{
		Name: "dead-letters", Arguments: "QUEUE", Short: "group, list, show, retry, edit, discard, export or import the dead letters of a queue",
		Long: long.String() + "Help for one action: rabbitonce help dead-letters ACTION" + deadLettersExitCodes, setup: actions[0].setup, actions: actions,
	}
}

// letterCall is one run of an action of dead-letters.
type letterCall struct {
	*invocation
	queue    *deadletters.Queue
	from     string
	selector deadletters.Selector

	incomplete error // of selectNames: another reader holds dead letters
}

type letterAction func(context.Context, *letterCall) error

// withQueue declares --from, and opens the dead letters for run.
func withQueue(flags *flag.FlagSet, call *letterCall, run letterAction) action {
	flags.StringVar(&call.from, "from", "", fromUsage)
	return func(ctx context.Context, c *invocation) error {
		cfg, queue, err := c.loadQueue()
		if err != nil {
			return err
		}
		call.invocation = c
		call.queue, err = deadletters.Open(cfg, queue, deadletters.Options{From: call.from, Log: slog.New(slog.NewTextHandler(c.stderr, nil))})
		if err != nil {
			return err
		}
		signal.Ignore(syscall.SIGPIPE) // after "| head", a pass must still end in good order
		return run(ctx, call)
	}
}

// withSelector is withQueue with the selector's options. A second argument is a name.
func withSelector(flags *flag.FlagSet, run letterAction) action {
	call := new(letterCall)
	declareSelector(flags, &call.selector, nil)
	return withQueue(flags, call, func(ctx context.Context, c *letterCall) error {
		if len(c.args) > 1 {
			if err := c.selector.Set("name", c.args[1]); err != nil {
				return answer.Usagef("NAME: %v. For a message ID use --id, and for a group --group", err)
			}
		}
		return run(ctx, c)
	})
}

// declareSelector declares the options of a selector. Those in own go to their value instead.
func declareSelector(flags *flag.FlagSet, s *deadletters.Selector, own map[string]flag.Value) {
	for _, option := range letter.Options() {
		if value, ok := own[option.Name]; ok {
			flags.Var(value, option.Name, option.Help)
		} else {
			flags.Func(option.Name, option.Help, func(text string) error { return s.Set(option.Name, text) })
		}
	}
}

// untilSignal returns a context that ends with the first signal. A second one, or one after stop, ends the process at once.
func untilSignal(ctx context.Context) (_ context.Context, stop func()) {
	ctx, stop = signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}

func (c *letterCall) watch(p deadletters.Progress) {
	text := fmt.Sprintf("%s: %d", c.queue.Name(), p.Read)
	if p.Total > 0 {
		text += fmt.Sprintf(" of %d", p.Total)
	}
	if text += " read"; p.Changed > 0 {
		text += fmt.Sprintf(", %d handled", p.Changed)
	}
	if p.Waiting != "" {
		text += "; waiting: " + p.Waiting
	}
	c.note(text)
}

func (c *letterCall) note(text string) { _, _ = fmt.Fprintln(c.stderr, answer.Escape(text)) }

// warnOfReturn precedes an action that sends messages back to their queue.
func (c *letterCall) warnOfReturn(ctx context.Context) {
	if warning := c.queue.ReturnWarning(ctx); warning != "" {
		c.note("warning: " + warning)
	}
}

// suggest returns the command for another action on the same dead letters. The first option may be an argument.
func (c *letterCall) suggest(action string, options ...string) string {
	arguments := []string{c.queue.Name()}
	if len(options) > 0 && !strings.HasPrefix(options[0], "--") {
		arguments, options = append(arguments, options[0]), options[1:]
	}
	if c.from != "" {
		options = append(options, "--from", c.from)
	}
	if c.envFile != "" {
		options = append(options, "--env-file", c.envFile)
	}
	return answer.Command("dead-letters "+action, arguments, options...)
}

// leftOut notes what a pass has skipped, and returns an error if that makes its result incomplete.
func (c *letterCall) leftOut(r deadletters.Reading) error {
	if r.OtherQueues > 0 {
		c.note(fmt.Sprintf("left out: %d message(s) in %s that are not dead letters of %s", r.OtherQueues, c.queue.DeadLetterQueue(), c.queue.Name()))
	}
	if r.Arrived > 0 {
		c.note(fmt.Sprintf("left out: %d dead letter(s) that came after the command began, by this host's clock", r.Arrived))
	}
	if r.Held {
		return errors.New(deadletters.HeldNotice)
	}
	return nil
}

// selectNames reads the names of the selected dead letters. Finding none is an error if there is a condition.
func (c *letterCall) selectNames(ctx context.Context) (deadletters.Names, error) {
	ctx, stop := untilSignal(ctx)
	defer stop()
	names, reading, err := c.queue.Select(ctx, c.selector, c.watch)
	switch c.incomplete = c.leftOut(reading); {
	case err != nil:
		return nil, err
	case len(names) == 0 && c.incomplete != nil:
		return nil, c.incomplete
	case len(names) == 0 && !c.selector.IsZero():
		return nil, answer.NotFoundError{Text: "no dead letter is selected. List them: " + c.suggest("list")}
	}
	return names, nil
}

// selectOne returns the one selected dead letter.
func (c *letterCall) selectOne(ctx context.Context) (deadletters.Detail, error) {
	if c.selector.IsZero() {
		return deadletters.Detail{}, answer.Usagef("give the NAME of a dead letter, or select one with an option. List them: %s", c.suggest("list"))
	}
	names, others := c.selector.Names, c.selector
	if others.Names = nil; len(names) != 1 || !others.IsZero() {
		var err error
		if names, err = c.selectNames(ctx); err != nil {
			return deadletters.Detail{}, err
		}
	}
	if c.incomplete != nil { // the one that is meant may be among them
		return deadletters.Detail{}, c.incomplete
	}
	if len(names) > 1 {
		return deadletters.Detail{}, answer.Usagef("%d dead letters are selected: give the NAME of one. List them: %s", len(names), c.suggest("list"))
	}
	ctx, stop := untilSignal(ctx)
	defer stop()
	return c.queue.Show(ctx, slices.Collect(maps.Keys(names))[0], c.watch)
}
