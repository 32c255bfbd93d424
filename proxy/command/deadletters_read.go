package command

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters"
)

func groupsAction() Command {
	return Command{
		Name: "groups", Arguments: "QUEUE", Short: "count the dead letters by cause",
		Long:  "Groups by reason, HTTP status and the response's first line or title, with * for numbers and IDs. Changes nothing.",
		setup: func(flags *flag.FlagSet) action { return withSelector(flags, printGroups) },
	}
}

func printGroups(ctx context.Context, c *letterCall) error {
	ctx, stop := untilSignal(ctx)
	defer stop()
	o, err := c.queue.Groups(ctx, c.selector, c.watch)
	switch {
	case err != nil:
		return err
	case c.json:
		return errors.Join(answer.PrintJSON(c, o), c.leftOut(o.Reading))
	}
	if c.printTotal(o.Total, o.Reading); o.Total == 0 {
		return c.leftOut(o.Reading)
	}
	rows := []string{"GROUP\tCOUNT\tREASON\tSTATUS\tLATEST\tCAUSE"}
	for _, g := range o.Groups {
		rows = append(rows, row(g.Key, strconv.Itoa(g.Letters), g.Reason, numberOrNone(g.Status), timeOrNone(g.Last), g.Cause))
	}
	err = c.printTable(rows)
	if o.Ungrouped > 0 {
		c.printf("%d more have other causes: narrow the selection to see them\n", o.Ungrouped)
	}
	c.printf("\nList a group: %s\n", c.suggest("list", "--group", o.Groups[0].Key))
	return errors.Join(err, c.leftOut(o.Reading))
}

// printTotal does not say that there are none while another reader may have them all.
func (c *letterCall) printTotal(n int, r deadletters.Reading) {
	which := ""
	if !c.selector.IsZero() {
		which = "selected "
	}
	if n > 0 || !r.Held {
		c.printf("%d %sdead letter(s) of %s in %s\n", n, which, c.queue.Name(), c.queue.DeadLetterQueue())
	}
}

func listAction() Command {
	return Command{
		Name: "list", Arguments: "QUEUE", Short: "list or search the dead letters, oldest first",
		Long: "Each has a name, which other actions take. Equal copies are listed once, with their number. Changes nothing.",
		setup: func(flags *flag.FlagSet) action {
			limit := flags.Int("limit", 100, "list the oldest `N`, 0 for all")
			return withSelector(flags, func(ctx context.Context, c *letterCall) error { return printList(ctx, c, *limit) })
		},
	}
}

func printList(ctx context.Context, c *letterCall, limit int) error {
	ctx, stop := untilSignal(ctx)
	defer stop()
	listing, err := c.queue.List(ctx, c.selector, 0, limit, c.watch)
	switch {
	case err != nil:
		return err
	case c.json:
		return errors.Join(answer.PrintJSON(c, listing), c.leftOut(listing.Reading))
	}
	if c.printTotal(listing.Total, listing.Reading); listing.Total == 0 {
		return c.leftOut(listing.Reading)
	}
	rows := []string{"NAME\tDEAD AT\tREASON\tSTATUS\tID\tCAUSE"}
	for _, l := range listing.Letters {
		id := answer.DisplayID(l.ID)
		if l.Copies > 1 {
			id += fmt.Sprintf(" (%d copies)", l.Copies)
		}
		rows = append(rows, row(l.Name.String(), timeOrNone(l.DeadAt), l.Reason, numberOrNone(l.Status), id, l.Cause))
	}
	err = c.printTable(rows)
	if more := listing.Total - len(listing.Letters); more > 0 {
		c.printf("and %d more: --limit 0 lists all\n", more)
	}
	c.printf("\nShow one: %s\n", c.suggest("show", listing.Letters[0].Name.String()))
	return errors.Join(err, c.leftOut(listing.Reading))
}

func showAction() Command {
	return Command{
		Name: "show", Arguments: "QUEUE [NAME]", Short: "show a dead letter with its body, the service's answer and the record",
		Long: "Takes a name, or options that select one dead letter. Indents JSON, unpacks gzip and deflate, and shows other bytes as hex.\nChanges nothing.",
		setup: func(flags *flag.FlagSet) action {
			save := flags.String("save-body", "", "also write the whole body, unpacked, to this new `FILE`")
			return withSelector(flags, func(ctx context.Context, c *letterCall) error {
				d, err := c.selectOne(ctx)
				if err == nil && *save != "" {
					err = writeNewFile(*save, d.Body.Content)
				}
				if err != nil {
					return err
				}
				return c.printResult(d, detailText(d))
			})
		},
	}
}

// detailText indents every line of a stranger's text, so that it cannot pass for a heading.
func detailText(d deadletters.Detail) string {
	var b strings.Builder
	section := func(title, text string) {
		if text != "" {
			fmt.Fprintf(&b, "%s\n  %s\n\n", title, strings.ReplaceAll(strings.TrimRight(strings.ReplaceAll(text, "\r\n", "\n"), "\n"), "\n", "\n  "))
		}
	}
	section("Dead letter "+d.Name.String(), fieldLines([]deadletters.Field{
		{Name: "ID", Value: answer.DisplayID(d.ID)},
		{Name: "reason", Value: d.Reason},
		{Name: "dead at", Value: timeOrNone(d.DeadAt)},
		{Name: "attempts", Value: numberOrNone(d.Attempts)},
		{Name: "status", Value: numberOrNone(d.Status)},
		{Name: "record", Value: recordText(d)},
	}))
	section("Error", d.Error)
	section("Response", d.Response)
	section("Properties", fieldLines(d.Properties))
	section("Headers", fieldLines(d.Headers))
	section("Headers that did not fit into the dead letter", d.LeftOut)
	section(bodyTitle(d.Body), cmp.Or(d.Body.Text, "(empty)"))
	section("Editing", strings.Join(editRuleLines(d.Edit), "\n"))
	return strings.TrimSuffix(b.String(), "\n")
}

func fieldLines(fields []deadletters.Field) (text string) {
	for _, f := range fields {
		text += fmt.Sprintf("%-16s  %s\n", answer.Escape(f.Name), answer.Escape(f.Value))
	}
	return text
}

func recordText(d deadletters.Detail) string {
	switch {
	case d.NoRecord != "":
		return "not available: " + d.NoRecord
	case d.Record == nil:
		return "none"
	case d.Record.EverUnknown:
		return d.Record.State + ", after an unknown outcome: the service may have done the work"
	}
	return d.Record.State
}

func bodyTitle(b deadletters.Body) string {
	title := fmt.Sprintf("Body, %d bytes", b.Size)
	if b.Unpacked != "" {
		title += ", unpacked from " + b.Unpacked
	}
	if b.Problem != "" {
		title += "; " + b.Problem
	}
	if b.Cut {
		title += "; this is its beginning, and --save-body FILE writes all"
	}
	return title
}

func editRuleLines(rule deadletters.EditRule) (lines []string) {
	if rule.Refusal != "" {
		return []string{"Refused: " + rule.Refusal}
	}

	for _, risk := range rule.Risks {
		lines = append(lines, answer.Sentence(risk))
	}
	if rule.Caution != "" {
		lines = append(lines, answer.Capitalize(rule.Caution))
	}
	if rule.NewID != "" {
		lines = append(lines, fmt.Sprintf("An edit sends it under the new ID %s, in %s", rule.NewID, rule.Place))
	}
	return lines
}

// row joins the cells of a table.
func row(cells ...string) string {
	for i, cell := range cells {
		cells[i] = answer.Escape(cell)
	}
	return strings.Join(cells, "\t")
}

func numberOrNone(n int) string {
	if n == 0 {
		return "-"
	}
	return strconv.Itoa(n)
}

func timeOrNone(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Format(time.RFC3339)
}
