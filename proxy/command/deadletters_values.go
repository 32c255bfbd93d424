package command

import (
	"bufio"
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"strings"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// listOptions select dead letters by a list of IDs or other values.
type listOptions struct {
	ids    string
	except string
	column string
	by     string
}

func (o *listOptions) declare(flags *flag.FlagSet) {
	flags.Func("ids", fmt.Sprintf("select only the IDs, or the values at --by, in this `FILE`: one a line, CSV, or a table of psql or mysql; "+
		"- for standard input; at most %s values and %d MiB", output.Number(letter.MaxListValues), letter.MaxListBytes>>20), setOnce(&o.ids))
	flags.Func("except", "select only dead letters whose ID or value is missing from this `FILE`; needs --until; not for done or discard",
		setOnce(&o.except))
	flags.Func("column", "take the list from the column with this `heading` or number", setOnce(&o.column))
	flags.Func("by", "use the value at this `PLACE` instead of the ID: json:/POINTER, header:NAME, correlation-id or mark", setOnce(&o.by))
}

// path returns the file of the list, or "".
func (o *listOptions) path() string { return cmp.Or(o.ids, o.except) }

// readList adds the place and the list to the selector.
func (c *deadLetterCall) readList() (err error) {
	o := &c.list
	if err := c.checkListOptions(); err != nil {
		return err
	}

	c.selector.By, err = letter.ParsePlace(cmp.Or(o.by, letter.PlaceID))
	if err != nil {
		return output.Usagef("--by: %v", err)
	}
	if o.path() == "" {
		return nil
	}

	input, err := c.openInput(o.path())
	if err != nil {
		return err
	}
	defer input.Close()

	c.selector.Except = o.except != ""
	c.selector.List, err = letter.ReadValues(input, o.column, c.selector.By)
	if err != nil {
		return output.Usagef("%s: %v", output.Escape(o.path()), err)
	}

	c.printWarning(c.selector.List.Warning)
	return nil
}

func (c *deadLetterCall) checkListOptions() error {
	o := &c.list

	switch {
	case o.ids != "" && o.except != "":
		return output.Usagef("give either --ids or --except")
	case o.path() == "" && o.column != "":
		return output.Usagef("--column describes a list: add --ids FILE")
	case o.path() == "" && o.by != "" && !c.showsValues:
		return output.Usagef("--by compares a list: add --ids FILE")
	case o.except != "" && c.selector.Until.IsZero():
		return output.Usagef("--except needs the --until that list has printed, because the query has not covered later dead letters")
	default:
		return nil
	}
}

// printListReport says which values of --ids match nothing, and names the dead letters that are left out.
func (c *deadLetterCall) printListReport(report *deadletters.ListReport) {
	if report == nil {
		return
	}

	for _, dead := range report.LeftOut {
		c.printNote(fmt.Sprintf("  %s  (%s)", dead.Member, dead.Doubt))
	}

	// With --except, done may have removed the dead letters that match. A verdict has accounted for every line.
	isJudged := report.Verdict == deadletters.VerdictNone || report.Verdict == deadletters.VerdictFound
	if !c.selector.Except && !isJudged {
		c.printUnmatched(report)
	}
}

func (c *deadLetterCall) printUnmatched(report *deadletters.ListReport) {
	switch {
	case report.Values == 0:
		c.printNote("The list is empty.")
	case report.Unmatched > 0:
		var examples []string
		for _, value := range report.Examples {
			examples = append(examples, output.DisplayID(output.ListedID(value)))
		}
		c.printNote(fmt.Sprintf("values that match no selected dead letter: %s of %s, such as %s",
			output.Number(report.Unmatched), output.Number(report.Values), strings.Join(examples, ", ")))
	}
}

// confirm asks the operator. If standard input has supplied the list, it asks on the terminal.
func (c *deadLetterCall) confirm(ctx context.Context, question string) error {
	if c.list.path() != "-" || !c.host.HasTerminal() {
		return c.confirmFrom(ctx, c.typedAnswers(), question)
	}
	return c.confirmOnTerminal(ctx, question)
}

// typedAnswers returns standard input, with one buffer for all questions.
func (c *deadLetterCall) typedAnswers() io.Reader {
	if c.answers == nil {
		c.answers = bufio.NewReader(c.host.Stdin())
	}
	return c.answers
}

// confirmOnTerminal asks even if standard input is a pipe. The host must have a terminal.
func (c *invocation) confirmOnTerminal(ctx context.Context, question string) error {
	keyboard, err := c.host.OpenTerminal()
	if err != nil {
		return fmt.Errorf("nothing was changed, because the terminal cannot be read: %w. Add --yes", err)
	}
	defer keyboard.Close()

	return c.confirmFrom(ctx, keyboard, question)
}
