package command

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/proxy/command/terminal"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

const (
	fromUsage = "read the dead letters from this `queue` instead of DEADLETTER_QUEUE"

	leftOutHelp = `Leaves out dead letters whose work may be done, unless you select them by name, or with the option in brackets:
conflicts (--reason conflict); under FORWARD_ON_UNKNOWN=deadletter, unknown outcomes (--reason unknown-outcome, or --id);
and under deadletter or lookup, those older than DEDUP_RETENTION or the store's records (--until with at least
that age, or --id). It also leaves out unknown outcomes that are younger than FORWARD_TIMEOUT (any --until, or --id).
If it cannot ask the store about a loss, it sends nothing without --since, --id or a name.
Under FORWARD_ON_UNKNOWN=retry or table, it sends unknown outcomes too, and relies on the service's inbox to skip finished work.
An inbox does not know work from before it existed: settle dead letters of that time first, by looking in the service.
With DEADLETTER_MODE=reject, dead letters lack these reasons, so conflicts and unknown outcomes are sent too.
With ORDERING, it sends nothing if it would leave any out, and exits with 1.`

	deadLettersExitCodes = `

Needs the environment of the rabbitonce process, but not the process. It is safe to interrupt, and to run again.
Reading a quorum queue can republish dead letters to its end, to protect them from a delivery limit.
Exit code 0; 1 after a failure, a refusal or an interruption, or if dead letters were not found or another reader holds some;
2 for invalid arguments or configuration.`
)

// deadLettersCommand returns the command dead-letters with all its actions. Without an action, it shows the groups.
func deadLettersCommand() Command {
	groups := groupsAction()
	actions := []Command{
		groups,
		listAction(),
		showAction(),
		retryAction(),
		editAction(),
		doneAction(),
		discardAction(),
		exportAction(),
		importAction(),
	}

	// The help of each action shows its full name and the exit codes.
	for i := range actions {
		actions[i].Name = "dead-letters " + actions[i].Name
		actions[i].Long += deadLettersExitCodes
	}

	return Command{
		Name:      "dead-letters",
		Arguments: "QUEUE",
		Short:     "list, retry, correct, discard or export the dead letters",
		Long: "Without an action, shows the groups. For the others: rabbitonce dead-letters ACTION QUEUE\n\n" +
			"Help for one action: rabbitonce help dead-letters ACTION" + deadLettersExitCodes,
		mentions: []remedy.Text{"`rabbitonce dead-letters ACTION QUEUE`"},
		setup:    groups.setup,
		actions:  actions,
	}
}

// deadLetterCall is one run of an action of dead-letters.
type deadLetterCall struct {
	*invocation
	queue         *deadletters.Queue
	from          string // the option --from
	selector      letter.Selector
	selectorWords *[]string // the options that filled selector, except for list
	list          listOptions
	showsValues   bool // the action has a use for --by without a list

	lastAlarm     string // why the broker blocked the latest progress, or ""
	incompleteErr error  // set by readSelection if another reader holds dead letters

	answers *bufio.Reader    // standard input, which can hold the answers to several questions
	selects selectFunc       // for readSelection; nil stands for Select
	scan    deadletters.Scan // set by readSelection
}

// selectFunc reads the selection for an action.
type selectFunc func(
	*deadletters.Queue, context.Context, letter.Selector, deadletters.ProgressFunc,
) (deadletters.Selection, deadletters.Scan, error)

// deadLetterAction runs an action of dead-letters, once its queue is open.
type deadLetterAction func(context.Context, *deadLetterCall) error

// withQueue declares the option --from, and wraps run in an action. That action opens the dead letters of the queue
// that the first argument names, stores them in call.queue, and passes call to run.
func withQueue(flags *flag.FlagSet, call *deadLetterCall, run deadLetterAction) action {
	flags.StringVar(&call.from, "from", "", fromUsage)

	return guardMemory(func(ctx context.Context, c *invocation) error {
		if err := call.open(c); err != nil {
			return err
		}
		return run(ctx, call)
	})
}

// open prepares the call for the dead letters of the queue that the command's first argument names.
func (c *deadLetterCall) open(command *invocation) error {
	cfg, queue, err := command.loadQueue()
	if err != nil {
		return err
	}

	command.host.SurviveClosedOutput() // after "| head", reading the queue must still end cleanly

	// The log of each dead letter is the record of a script's changes. On a terminal, it would bury the result.
	logOptions := &slog.HandlerOptions{Level: slog.LevelInfo}
	if command.screen != nil || terminal.Is(command.rawStderr) {
		logOptions.Level = slog.LevelWarn
	}

	c.invocation = command
	c.queue, err = deadletters.Open(cfg, queue, deadletters.Options{
		From: c.from,
		Log:  slog.New(slog.NewTextHandler(c.stderr, logOptions)),
		Warn: c.printWarning,
	})
	return err
}

// withSelector is like withQueue, but also declares the options that select dead letters. An argument after the queue
// selects a dead letter by its name.
func withSelector(flags *flag.FlagSet, run deadLetterAction) action {
	return new(deadLetterCall).withSelector(flags, run)
}

func (c *deadLetterCall) withSelector(flags *flag.FlagSet, run deadLetterAction) action {
	c.selectorWords = declareSelector(flags, &c.selector)
	c.list.declare(flags)

	return withQueue(flags, c, func(ctx context.Context, c *deadLetterCall) error {
		if len(c.args) > 1 {
			if err := c.selector.Set("name", c.args[1]); err != nil {
				return output.Usagef("NAME: %v. For a message ID use --id, and for a group --group", err)
			}
			*c.selectorWords = append(*c.selectorWords, "--name", c.args[1])
		}
		if err := c.readList(); err != nil {
			return err
		}

		return run(ctx, c)
	})
}

// declareSelector declares the options that fill selector. Parsing appends them to words, so that they can be repeated.
func declareSelector(flags *flag.FlagSet, selector *letter.Selector) (words *[]string) {
	words = new([]string)
	for _, option := range letter.Options() {
		flags.Func(option.Name, option.Help, func(text string) error {
			*words = append(*words, "--"+option.Name, text)
			return selector.Set(option.Name, text)
		})
	}

	return words
}

// declareRound declares the option --expect, which leads from one of the guided steps to the next.
func (c *deadLetterCall) declareRound(flags *flag.FlagSet) {
	const usage = "the `checksum` that list or done has printed, so that the retry sends only what the query has covered"

	flags.Func("expect", usage, func(text string) (err error) {
		if c.selector.Round != nil && c.selector.Round.String() != text {
			return errors.New("it is given more than once, but takes only one value")
		}

		c.selector.Round, err = letter.ParseRound(text)
		return err
	})
}

// declareRate declares the option --rate. The result returns its value, or else the queue's default.
func declareRate(flags *flag.FlagSet) func(byDefault float64) float64 {
	const usage = "at most `N` dead letters per second; 0 is unlimited and does not keep the order " +
		"(default 100, or for a retry half of what FORWARD_RATE and FORWARD_BATCH allow, if that is less)"

	var chosen *float64
	flags.Func("rate", usage, func(text string) error {
		rate, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return errors.New("it is not a number")
		}

		chosen = &rate
		return nil
	})

	return func(byDefault float64) float64 { return *cmp.Or(chosen, &byDefault) }
}

// printProgress reports a line such as "orders: 1200 of 5000 read, 40 handled".
func (c *deadLetterCall) printProgress(progress deadletters.Progress) {
	text := fmt.Sprintf("%s: %d", c.queue.Name(), progress.Read)
	if progress.Total > 0 {
		text += fmt.Sprintf(" of %d", progress.Total)
	}
	text += " read"

	if progress.Changed > 0 {
		text += fmt.Sprintf(", %d handled", progress.Changed)
	}
	if progress.Waiting != "" {
		text += "; waiting: " + progress.Waiting
	}

	if c.screen != nil && progress.Waiting != "" && progress.Waiting != c.lastAlarm { // the line of progress cuts it off
		c.printWarning(progress.Waiting)
	}
	c.lastAlarm = progress.Waiting

	c.reportProgress(text)
}

// printNote prints one line to standard error, with control characters escaped.
func (c *invocation) printNote(text string) {
	_, _ = fmt.Fprintln(c.stderr, output.Escape(text))
}

// printReturnWarning warns if the broker may drop a message that is sent back to its queue and fails again.
func (c *deadLetterCall) printReturnWarning(ctx context.Context) {
	c.printWarning(c.queue.ReturnWarning(ctx))
}

// printWarning prints a warning to standard error, unless it is "".
func (c *deadLetterCall) printWarning(warning string) {
	if warning != "" {
		c.printNote("warning: " + warning)
	}
}

// commandFor returns the command line for another action on the same queue, to suggest it to the operator.
// If the first of the words does not begin with --, it is the action's argument, such as a name.
func (c *deadLetterCall) commandFor(action string, words ...string) string {
	arguments := []string{c.queue.Name()}
	options := words
	if len(words) > 0 && !strings.HasPrefix(words[0], "--") {
		arguments = append(arguments, words[0])
		options = words[1:]
	}

	return output.Command("dead-letters "+action, arguments, slices.Concat(options, c.sharedOptions())...)
}

// inspectCommandFor returns the command line that shows what became of a message of the same queue.
func (c *deadLetterCall) inspectCommandFor(messageID string) string {
	return output.Command("inspect", []string{c.queue.Name(), messageID}, c.sharedOptions()...)
}

// sharedOptions returns the options that a suggested command needs to reach the same dead letters.
func (c *deadLetterCall) sharedOptions() (options []string) {
	if c.from != "" {
		options = append(options, "--from", c.from)
	}
	if c.envFile != "" {
		options = append(options, "--env-file", c.envFile)
	}

	return options
}

// reportSkipped prints which messages a scan has left out. It returns an error if another reader held dead letters,
// because the result is then incomplete.
func (c *deadLetterCall) reportSkipped(scan deadletters.Scan) error {
	if scan.OtherQueues > 0 {
		c.printNote(fmt.Sprintf("left out: %d message(s) in %s that are not dead letters of %s",
			scan.OtherQueues, c.queue.DeadLetterQueue(), c.queue.Name()))
	}
	if scan.Arrived > 0 {
		c.printNote(fmt.Sprintf("left out: %d dead letter(s) that came after the command began, by this host's clock",
			scan.Arrived))
	}
	c.printNotices(scan)

	if scan.Held {
		return errors.New(reader.HeldNotice)
	}
	return nil
}

// printNotices prints what the operator should know about the messages that a scan has left out.
func (c *deadLetterCall) printNotices(scan deadletters.Scan) {
	if scan.OtherQueuesNotice != "" {
		c.printNote(scan.OtherQueuesNotice)
	}
	if scan.UnownedNotice != "" {
		c.printNote(scan.UnownedNotice)
	}
	if scan.Unsearched > 0 {
		c.printNote(letter.UnsearchedNotice(scan.Unsearched))
	}
	for _, leftOut := range scan.LeftOut {
		c.printNote(leftOut.NoticeFor(output.OnCommandLine))
	}
	if slices.ContainsFunc(scan.LeftOut, letter.LeftOut.IsUnknownOutcome) {
		c.printNote("To decide about the unknown outcomes: " + c.commandFor("list", "--reason", dedup.ReasonUnknownOutcome.String()))
	}
	c.printListReport(scan.List)
	if scan.RecordProblem != "" {
		c.printNote(scan.RecordProblem)
	}
	if scan.Delayed {
		c.printNote(c.pasteable(reader.DelayedNotice))
	}
}

// printWhatToInspect leads to the outcome of each message that may have been sent.
func (c *deadLetterCall) printWhatToInspect(result deadletters.Result) {
	for _, dead := range result.Unconfirmed {
		if dead.State == reader.MayBeSent && dead.ID != "" {
			c.printNote("To see whether it was sent: " + c.inspectCommandFor(dead.ID))
		}
	}
}

// readSelection finds the selected dead letters, and sets c.incompleteErr if another reader holds some.
// An empty result is an error if it is incomplete, or if the operator gave a condition other than a list that nothing matches.
func (c *deadLetterCall) readSelection(ctx context.Context) (deadletters.Selection, error) {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	read := c.selects
	if read == nil {
		read = (*deadletters.Queue).Select
	}

	selected, scan, err := read(c.queue, ctx, c.selector, c.printProgress)
	c.incompleteErr = c.reportSkipped(scan)
	c.scan = scan

	switch {
	case err != nil:
		return selected, err
	case selected.Count == 0 && c.incompleteErr != nil:
		return selected, c.incompleteErr
	case selected.Count == 0 && !c.selector.IsZero() && len(scan.LeftOut) == 0 && c.selector.List == nil:
		return selected, c.nothingSelected()
	default:
		return selected, nil
	}
}

func (c *deadLetterCall) nothingSelected() error {
	return output.NotFoundError{Text: "no dead letter is selected. List them: " + c.commandFor("list")}
}

// selectOne reads the selected dead letter in full. It fails unless exactly one is selected.
func (c *deadLetterCall) selectOne(ctx context.Context) (deadletters.Detail, error) {
	name, err := c.selectOneName(ctx)
	if err != nil {
		return deadletters.Detail{}, err
	}

	ctx, stop := c.untilSignal(ctx)
	defer stop()

	return c.queue.Show(ctx, name, c.printProgress)
}

// selectOneName returns the name of the only selected dead letter. If the selector is just one name, the queue is not
// read.
func (c *deadLetterCall) selectOneName(ctx context.Context) (name letter.Name, err error) {
	if c.selector.IsZero() {
		return name, output.Usagef("give the NAME of a dead letter, or select one with an option. List them: %s",
			c.commandFor("list"))
	}

	if isSingleName(c.selector) {
		return slices.Collect(maps.Keys(c.selector.Names))[0], nil
	}

	selected, err := c.readSelection(ctx)
	switch {
	case err != nil:
		return name, err
	case c.incompleteErr != nil: // the other reader may hold the dead letter that the operator means
		return name, c.incompleteErr
	case selected.Count == 0:
		return name, c.nothingSelected()
	case selected.Count > 1 && len(selected.Names) > 1:
		return name, output.Usagef("%d dead letters are selected: give the NAME of one. List them: %s",
			selected.Count, c.commandFor("list", *c.selectorWords...))
	default:
		return selected.Members[0].Name, nil
	}
}

func isSingleName(selector letter.Selector) bool {
	otherConditions := selector
	otherConditions.Names = nil

	return len(selector.Names) == 1 && otherConditions.IsZero()
}
