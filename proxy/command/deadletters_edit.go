package command

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

const editHelp = "Opens the body in VISUAL, EDITOR or vi, unless --file or --keep-body is given. " +
	"The message keeps its ID. After an unknown outcome\n" +
	"it is refused, unless the search found nothing. " +
	"A conflict, or a message without an ID, is sent under a new ID,\n" +
	"in the place that DEDUP_ID_FROM names.\n" +
	"Asks first if the work may be done already, if another dead letter without an ID has the same body,\n" +
	"and before the new ID overwrites a value. It then offers to discard those with the same body.\n" +
	"Saves the original dead letter in the current folder, if it can. import restores it."

func editAction() Command {
	return Command{
		Name:      "edit",
		Arguments: "QUEUE [NAME]",
		Short:     "correct the body of a dead letter, and retry it",
		Long:      editHelp,
		setup:     setupEditAction,
	}
}

// editOptions holds the options of the action edit.
type editOptions struct {
	file     string
	keepBody bool
	each     bool
	yes      bool
	backup   backupOptions
}

func setupEditAction(flags *flag.FlagSet) action {
	options := &editOptions{backup: backupOptions{event: "edited"}}
	flags.StringVar(&options.file, "file", "", "take the new body from this `FILE`, - for standard input")
	flags.BoolVar(&options.keepBody, "keep-body", false,
		"change nothing but the ID of a conflict or a message without one")
	flags.BoolVar(&options.each, "each", false, "with --keep-body: give a new ID to each selected dead letter")
	flags.BoolVar(&options.yes, "yes", false, "do not ask")
	flags.StringVar(&options.backup.path, "backup", "",
		"save the original in this new `FILE`, or send nothing (default QUEUE-edited-TIME.jsonl, if possible)")
	flags.BoolVar(&options.backup.none, "no-backup", false, "do not save the original")

	return withSelector(flags, options.run)
}

// run sends the selected dead letter with a body from a file, with its own body, or with a body from the editor.
func (o *editOptions) run(ctx context.Context, c *deadLetterCall) error {
	if o.keepBody && o.file != "" {
		return output.Usagef("give either --file or --keep-body")
	}
	if err := o.backup.check(); err != nil {
		return err
	}

	if o.each {
		return o.runForEach(ctx, c)
	}

	detail, err := c.selectOne(ctx)
	if err != nil {
		return err
	}

	// With --file, the operator may be repeating an interrupted edit. So try even if the dead letter seems
	// uneditable, and let Queue.Edit decide.
	if o.file != "" {
		return o.sendFile(ctx, c, detail)
	}

	if refusal := detail.Edit.Refusal; refusal != "" {
		return output.RefusedError{Text: fmt.Sprintf("the dead letter %s cannot be edited: %s", detail.Name, refusal)}
	}

	c.announceEdit(ctx, detail.Edit)
	if o.keepBody {
		return o.send(ctx, c, detail, detail.Body.Content)
	}
	return o.editAndSend(ctx, c, detail)
}

// announceEdit prints what the operator should know before an edit that is not refused.
func (c *deadLetterCall) announceEdit(ctx context.Context, rule deadletters.EditRule) {
	if rule.Refusal != "" {
		return
	}

	c.printReturnWarning(ctx)
	for _, line := range editRuleLines(rule) {
		c.printNote(line)
	}
}

// sendFile sends the body that the option --file names.
func (o *editOptions) sendFile(ctx context.Context, c *deadLetterCall, detail deadletters.Detail) error {
	content, err := c.readInput(o.file)
	if err != nil {
		return err
	}

	unmarked := trimAddedMark(content, detail.Body)
	body := trimAddedLineBreak(unmarked, detail.Body)

	detail.Edit = c.queue.EditRuleFor(detail, body)
	c.announceEdit(ctx, detail.Edit)
	if len(unmarked) < len(content) {
		c.printNote("The file's byte order mark is left out, because the original has none.")
	}
	if len(body) < len(unmarked) {
		c.printNote("The file's last line break is left out, because the original has none. To add one, write two.")
	}

	return o.send(ctx, c, detail, body)
}

// editAndSend opens the body in the operator's editor and sends the result, if it was changed. If a changed body is not
// sent, its temporary file is kept, so that the operator's work is not lost.
func (o *editOptions) editAndSend(ctx context.Context, c *deadLetterCall, detail deadletters.Detail) error {
	draftPath, err := c.createDraft(detail)
	if err != nil {
		return err
	}

	c.showProgress("")
	editorErr := runEditor(ctx, c.editor(), draftPath)
	content, err := os.ReadFile(draftPath)
	if err != nil {
		return errors.Join(editorErr, fmt.Errorf("nothing was sent: %w", err))
	}

	unmarked := trimAddedMark(content, detail.Body)
	body := trimAddedLineBreak(unmarked, detail.Body)
	changed := !bytes.Equal(body, detail.Body.Content)
	switch {
	case editorErr != nil:
		err = editorErr
	case !changed:
		err = c.unchangedError(detail)
	default:
		err = o.send(ctx, c, detail, body)
	}

	if err != nil && changed {
		command := c.commandFor("edit", detail.Name.String(), "--file", draftPath)
		if errors.As(err, new(output.UsageError)) { // the body itself was refused
			return fmt.Errorf("%w\nYour version is kept in %s. Correct it, then run: %s", err, draftPath, command)
		}
		return fmt.Errorf("%w\nYour version is kept. To send it: %s", err, command)
	}

	_ = os.Remove(draftPath) // a file that is left does not fail the edit
	return err
}

// unchangedError says that nothing was sent, and names the command that sends the body as it is.
func (c *deadLetterCall) unchangedError(detail deadletters.Detail) error {
	command := c.commandFor("retry", detail.Name.String())
	if detail.Edit.NewID != "" {
		command = c.commandFor("edit", detail.Name.String(), "--keep-body")
	}

	return errors.New("nothing was sent, because the body is unchanged. To send it as it is: " + command)
}

// send replaces the dead letter by a message with this body. If that has risks, it asks the operator first.
func (o *editOptions) send(ctx context.Context, c *deadLetterCall, detail deadletters.Detail, body []byte) error {
	unchanged := bytes.Equal(body, detail.Body.Content)
	keepsID := detail.ID != "" && detail.Edit.NewID == ""
	if unchanged && keepsID {
		return c.unchangedError(detail)
	}

	correction := deadletters.Correction{Confirmed: o.yes, BackupRequired: o.backup.path != ""}
	if !unchanged { // otherwise only the ID changes
		correction.Body = body
	}
	if !o.backup.none {
		correction.BackupPath = o.backup.pathFor(c)
	}

	err := o.sendCorrection(ctx, c, detail.Name, correction)
	unconfirmed, needsConfirmation := errors.AsType[deadletters.UnconfirmedError](err)
	if !needsConfirmation {
		return err
	}

	// The operator has seen the risks in detail.Edit. The new body or a changed record can add others.
	for _, risk := range unconfirmed.Risks {
		if !slices.Contains(detail.Edit.Risks, risk) {
			c.printNote(output.Sentence(risk))
		}
	}

	question := "Process it as a new event, under a new ID?"
	if unconfirmed.KeepsID {
		question = "Send the correction?"
	}
	if err := c.confirm(ctx, question); err != nil {
		return err
	}

	correction.Confirmed = true
	return o.sendCorrection(ctx, c, detail.Name, correction)
}

// sendCorrection calls Queue.Edit once, and prints the result if the message was sent.
func (o *editOptions) sendCorrection(
	ctx context.Context, c *deadLetterCall, name letter.Name, correction deadletters.Correction,
) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	edited, err := c.queue.Edit(ctx, name, correction, c.printProgress)
	for _, note := range edited.Notes {
		c.printNote(note)
	}
	c.printWhatToInspect(edited.Result)

	sent := edited.Changed > 0
	if !sent {
		return err
	}

	text := fmt.Sprintf("sent to %s with the ID %s\n", c.queue.Name(), output.DisplayID(edited.ID))
	text += "It can fail again. To see the outcome: " + c.inspectCommandFor(edited.ID) + "\n"
	printErr := c.printResult(edited, text)
	if err == nil && len(edited.SameBody) > 0 {
		err = o.offerToDiscard(ctx, c, edited.SameBody)
	}
	return errors.Join(err, printErr)
}

// offerToDiscard asks about the twins of a message without an ID. --yes does not discard them, because they may be separate
// orders.
func (o *editOptions) offerToDiscard(ctx context.Context, c *deadLetterCall, twins []letter.Name) error {
	names := letter.Names{}
	var texts []string
	for _, name := range twins {
		names[name] = true
		texts = append(texts, name.String())
	}

	if o.yes || c.json || !c.confirmsDiscard(ctx, len(names)) {
		c.printNote("If they are the same message, discard them now, because edit will not warn of this one again: " +
			c.commandFor("discard", "--name", letter.JoinList(texts)))
		return nil
	}

	backup := backupOptions{event: "discarded", none: o.backup.none}
	result, path, err := backup.run(c, deadletters.Selection{Count: len(names)}, func(file deadletters.Backup) (deadletters.Result, error) {
		return c.queue.Discard(ctx, names, file, c.printProgress)
	})

	c.printf("discarded: %d\n", result.Changed)
	for _, note := range c.howToUndo(result, path) {
		c.printf("%s\n", note)
	}
	return err
}

// confirmsDiscard asks for a word, so that a script that pipes "y" into the command loses no order.
func (c *deadLetterCall) confirmsDiscard(ctx context.Context, count int) bool {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	_, _ = fmt.Fprintf(c.stderr, "If the other %d are the same message, type discard. Otherwise press Enter: ", count)
	line, err := readLine(ctx, c.typedAnswers())
	if err != nil {
		c.printNote("") // ends the line of the question
	}
	return strings.EqualFold(strings.TrimSpace(line), "discard")
}

// readInput reads a whole file, or standard input for the path "-".
func (c *invocation) readInput(path string) ([]byte, error) {
	input, err := c.openInput(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = input.Close() }()
	return io.ReadAll(input)
}
