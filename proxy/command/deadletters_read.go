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

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

func groupsAction() Command {
	return Command{
		Name:      "groups",
		Arguments: "QUEUE",
		Short:     "count the dead letters by cause",
		Long: "Groups by reason, HTTP status and the error in the response, with * for numbers and IDs. " +
			"Changes nothing.",
		setup: func(flags *flag.FlagSet) action { return withSelector(flags, printGroups) },
	}
}

// printGroups reads the selected dead letters and prints their counts by cause.
func printGroups(ctx context.Context, c *deadLetterCall) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	overview, err := c.queue.Groups(ctx, c.selector, c.printProgress)
	if err != nil {
		return err
	}

	if c.json {
		err = output.PrintJSON(c, overview)
	} else {
		err = c.printGroupTable(overview)
	}

	incompleteErr := c.reportSkipped(overview.Scan)
	return errors.Join(err, incompleteErr)
}

// printGroupTable prints the groups for a terminal, and suggests the command that lists the largest.
func (c *deadLetterCall) printGroupTable(overview deadletters.Overview) error {
	c.printTotal(overview.Total, overview.Copies, overview.Scan)
	if overview.Total == 0 {
		return nil
	}

	rows := []string{"GROUP\tCOUNT\tSUCCEEDED\tREASON\tSTATUS\tLATEST\tEVENTS\tCAUSE"}
	for _, group := range overview.Groups {
		var succeeded string
		if group.Succeeded > 0 {
			succeeded = strconv.Itoa(group.Succeeded)
		}

		rows = append(rows, joinCells(
			group.Key,
			strconv.Itoa(group.Count),
			succeeded,
			group.Reason,
			numberOrNone(group.Status),
			timeOrNone(group.Last),
			group.DescribeEvents(),
			group.Cause,
		))
	}
	rows = withoutEmptyColumn(rows, "SUCCEEDED")
	err := c.printTable(withoutEmptyColumn(rows, "EVENTS"))

	if overview.Ungrouped > 0 {
		c.printf("%d more have other causes: narrow the selection to see them\n", overview.Ungrouped)
	}
	c.printf("\nList a group: %s\n", c.commandFor("list", "--group", overview.Groups[0].Key))
	c.printSucceeded(overview.Succeeded)
	if overview.Undecided > 0 {
		c.printf("\n%d dead letter(s) have an unknown outcome, so the service may have done their work. To decide about them: %s\n",
			overview.Undecided, c.commandFor("list", c.unknownOutcomesWithout()...))
	}

	return err
}

// printSucceeded follows a list or its groups, of which count dead letters have a message that has succeeded since.
func (c *deadLetterCall) printSucceeded(count int) {
	if count > 0 {
		c.printf("\n%d dead letter(s) have succeeded since, as after a resend. Discard each that the list marks: %s\n",
			count, c.commandFor("discard", "NAME"))
		c.printf("If a success has no recorded status, first look for its work in the service.\n")
	}
}

// printTotal prints the number of selected dead letters. It does not print 0 while another reader may hold them all.
func (c *deadLetterCall) printTotal(total, copies int, scan deadletters.Scan) {
	if total == 0 && scan.Held {
		return
	}

	qualifier := ""
	if !c.selector.IsZero() {
		qualifier = "selected "
	}
	c.printf("%d %sdead letter(s) of %s in %s\n", total, qualifier, c.queue.Name(), c.queue.DeadLetterQueue())
	if copies > 0 {
		c.printf("The status page and RabbitMQ also count copies, of which these have %d.\n", copies)
	}
}

func listAction() Command {
	return Command{
		Name:      "list",
		Arguments: "QUEUE",
		Short:     "list or search the dead letters, oldest first",
		Long: "Each has a name, which other actions take. Equal copies are listed once, with their number. Changes nothing.\n\n" +
			"With --by, it shows a value of each, such as its order number. --values and --sql print only the values, and the\n" +
			"steps that compare many unknown outcomes with your database. They leave out dead letters younger than FORWARD_TIMEOUT.",
		setup: setupListAction,
	}
}

func setupListAction(flags *flag.FlagSet) action {
	limit := flags.Int("limit", 100, "list the oldest `N`, 0 for all")
	withBodies := flags.Bool("bodies", false, "with --json: include the bodies, as show prints them")
	onlyValues := flags.Bool("values", false, "print only the IDs, or the values at --by, one a line; has no limit")
	asSQL := flags.Bool("sql", false, "like --values, but quoted and comma-separated, for IN (...)")

	call := &deadLetterCall{showsValues: true}
	call.declareRound(flags)
	return call.withSelector(flags, func(ctx context.Context, c *deadLetterCall) error {
		printsValues := *onlyValues || *asSQL

		switch {
		case *withBodies && !c.json:
			return output.Usagef("--bodies needs --json")
		case printsValues && c.json:
			return output.Usagef("give either --values or --json, which has the values with --by")
		case c.selector.Round != nil && (!printsValues || c.selector.List != nil):
			return output.Usagef("--expect continues the guided steps: give it with --values or --sql, and without a list")
		case printsValues:
			return printValues(ctx, c, *asSQL)
		default:
			return printList(ctx, c, *limit, *withBodies)
		}
	})
}

// printList prints up to limit selected dead letters, oldest first. The limit 0 prints all.
func printList(ctx context.Context, c *deadLetterCall, limit int, withBodies bool) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	list := c.queue.List
	if withBodies {
		list = c.queue.ListWithBodies
	}

	const offset = 0
	listing, err := list(ctx, c.selector, offset, limit, c.printProgress)
	if err != nil {
		return err
	}

	if c.json {
		err = output.PrintJSON(c, listing)
	} else {
		err = c.printListTable(listing)
	}

	incompleteErr := c.reportSkipped(listing.Scan)
	return errors.Join(err, incompleteErr)
}

// printListTable prints dead letters for a terminal, and suggests the command that shows the first.
func (c *deadLetterCall) printListTable(listing deadletters.Listing) error {
	c.printTotal(listing.Total, listing.Copies, listing.Scan)
	if listing.Total == 0 {
		return nil
	}

	rows := []string{"NAME\tDEAD AT\tREASON\tSTATUS\tID\tVALUE\tEVENT\tBODY\tCAUSE"}
	for _, dead := range listing.DeadLetters {
		id := output.DisplayID(output.ListedID(dead.ID))
		if dead.WithoutStatus {
			id += " (succeeded since, without a recorded status)"
		} else if dead.Succeeded {
			id += " (succeeded since)"
		}
		if dead.Copies > 1 {
			id += fmt.Sprintf(" (%d copies)", dead.Copies)
		}

		rows = append(rows, joinCells(
			dead.Name.String(),
			timeOrNone(dead.DeadAt),
			dead.Reason,
			numberOrNone(dead.Status),
			id,
			dead.Value,
			dead.Event().String(),
			dead.BodyStart,
			dead.Cause,
		))
	}
	rows = withoutEmptyColumn(rows, "VALUE")
	rows = withoutEmptyColumn(rows, "EVENT")
	err := c.printTable(withoutEmptyColumn(rows, "BODY"))

	more := listing.Rows - len(listing.DeadLetters)
	if more > 0 {
		c.printf("and %d more: --limit 0 lists all\n", more)
	}
	c.printf("\nShow one: %s\n", c.commandFor("show", listing.DeadLetters[0].Name.String()))
	c.printSucceeded(listing.Succeeded)

	if listing.Question == nil || more > 0 { // the steps need all values
		c.printHowToDecide(listing.Tally)
		return err
	}

	for _, line := range c.stepsAfterList(listing.Question, listing.Scan) {
		c.printf("%s\n", output.Escape(line))
	}

	return err
}

func showAction() Command {
	return Command{
		Name:      "show",
		Arguments: "QUEUE [NAME]",
		Short:     "show a dead letter with its body, the service's answer and the record",
		Long: "Takes a name, or options that select one dead letter. " +
			"Indents JSON, unpacks gzip and deflate, and shows other bytes as hex.\nChanges nothing.",
		setup: func(flags *flag.FlagSet) action {
			bodyPath := flags.String("save-body", "", "also write the whole body, unpacked, to this new `FILE`; - prints only the body")

			return withSelector(flags, func(ctx context.Context, c *deadLetterCall) error {
				return showDeadLetter(ctx, c, *bodyPath)
			})
		},
	}
}

// showDeadLetter prints the selected dead letter. Unless bodyPath is "", it first saves the body in that new file.
// With "-", it prints only the body.
func showDeadLetter(ctx context.Context, c *deadLetterCall, bodyPath string) error {
	if bodyPath == "-" && c.json {
		return output.Usagef("give either --save-body - or --json")
	}

	detail, err := c.selectOne(ctx)
	if err != nil {
		return err
	}

	if bodyPath == "-" {
		return c.printBytes(detail.Body.Content)
	}
	if bodyPath != "" {
		if err := writeNewFile(bodyPath, detail.Body.Content); err != nil {
			return err
		}
	}

	return c.printResult(detail, c.detailText(detail))
}

// detailText formats a dead letter for a terminal. It leaves out empty sections.
func (c *deadLetterCall) detailText(detail deadletters.Detail) string {
	summary := []letter.Field{
		{Name: "ID", Value: output.DisplayID(detail.ID)},
		{Name: "reason", Value: detail.Reason},
		{Name: "dead at", Value: timeOrNone(detail.DeadAt)},
		{Name: "attempts", Value: numberOrNone(detail.Attempts)},
		{Name: "status", Value: numberOrNone(detail.Status)},
		{Name: "record", Value: recordText(detail)},
	}

	var text strings.Builder
	writeDetailSection(&text, "Dead letter "+detail.Name.String(), fieldLines(summary))
	writeDetailSection(&text, "Error", detail.Error)
	writeDetailSection(&text, "Response", detail.Response)
	writeDetailSection(&text, "Properties", fieldLines(detail.Properties))
	writeDetailSection(&text, "Headers", fieldLines(detail.Headers))
	writeDetailSection(&text, "Headers that did not fit into the dead letter", detail.LeftOut)
	writeDetailSection(&text, bodyTitle(detail.Body), cmp.Or(detail.Body.Readable(), "(empty)"))
	if steps := c.toDo(detail); steps != "" { // edit gives its own warnings
		writeDetailSection(&text, "To do", steps)
	} else {
		writeDetailSection(&text, "Editing", strings.Join(editRuleLines(detail.Edit), "\n"))
	}

	return strings.TrimSuffix(text.String(), "\n")
}

// writeDetailSection writes a title and its content, unless the content is empty. It indents every line of the content,
// so that untrusted text cannot pass for a title.
func writeDetailSection(to *strings.Builder, title, content string) {
	if content == "" {
		return
	}

	content = strings.ReplaceAll(content, "\r\n", "\n")
	content = strings.TrimRight(content, "\n")
	content = strings.ReplaceAll(content, "\n", "\n  ")
	fmt.Fprintf(to, "%s\n  %s\n\n", title, content)
}

func fieldLines(fields []letter.Field) (text string) {
	for _, f := range fields {
		text += fmt.Sprintf("%-16s  %s\n", output.Escape(f.Name), output.Escape(f.Value))
	}
	return text
}

// recordText describes in a few words what the store holds for a dead letter's message ID.
func recordText(detail deadletters.Detail) string {
	switch {
	case detail.RecordProblem != "":
		return "not available: " + detail.RecordProblem
	case detail.Record == nil:
		return "none"
	case detail.NotFound:
		return detail.Record.State + ", after an unknown outcome: no search has found its work"
	case detail.Record.EverUnknown:
		return detail.Record.State + ", after an unknown outcome: the service may have done the work"
	}
	return detail.Record.State
}

// bodyTitle returns the heading above a body: its size, and how the text shown differs from the stored bytes.
func bodyTitle(body letter.Body) string {
	title := fmt.Sprintf("Body, %d bytes", body.Size)

	if body.Unpacked != "" {
		title += ", unpacked from " + body.Unpacked
	}
	if body.Problem != "" {
		title += "; " + body.Problem
	}
	if body.Truncated {
		title += "; this is its beginning, and --save-body FILE writes all"
	}

	return title
}

// editRuleLines returns what the operator should know before an edit: the refusal, or the risks and the new ID.
func editRuleLines(rule deadletters.EditRule) (lines []string) {
	if rule.Refusal != "" {
		return []string{"Refused: " + rule.Refusal}
	}

	for _, risk := range rule.Risks {
		lines = append(lines, output.Sentence(risk))
	}
	if rule.Caution != "" {
		lines = append(lines, output.Capitalize(rule.Caution))
	}
	if rule.NewID != "" {
		lines = append(lines, fmt.Sprintf("An edit sends it under a new ID, with %s in %s", rule.NewID, rule.Place))
	}
	return lines
}

// joinCells escapes the cells of a table's row and joins them with tabs.
func joinCells(cells ...string) string {
	for i, cell := range cells {
		cells[i] = output.Escape(cell)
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
