package command

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters"
	"rabbitonce/proxy/internal/deadletters/letter"
)

const editHelp = "Opens the body in VISUAL or EDITOR, unless --file or --keep-body is given. " +
	"The message keeps its ID. After an unknown outcome\n" +
	"it is refused. A conflict, or a message without an ID, is sent under a new ID, " +
	"in the place that DEDUP_ID_FROM names.\n" +
	"Asks first for a conflict, whose work may be done already, and before the new ID overwrites a value."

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
	yes      bool
}

func setupEditAction(flags *flag.FlagSet) action {
	options := new(editOptions)
	flags.StringVar(&options.file, "file", "", "take the new body from this `FILE`, - for standard input")
	flags.BoolVar(&options.keepBody, "keep-body", false,
		"change nothing but the ID of a conflict or a message without one")
	flags.BoolVar(&options.yes, "yes", false, "do not ask")

	return withSelector(flags, options.run)
}

// run sends the selected dead letter with a body from a file, with its own body, or with a body from the editor.
func (o *editOptions) run(ctx context.Context, c *deadLetterCall) error {
	if o.keepBody && o.file != "" {
		return answer.Usagef("give either --file or --keep-body")
	}

	detail, err := c.selectOne(ctx)
	if err != nil {
		return err
	}

	refusal := detail.Edit.Refusal
	if refusal == "" {
		c.printReturnWarning(ctx)
		for _, line := range editRuleLines(detail.Edit) {
			c.printNote(line)
		}
	}

	// With --file, the operator may be repeating an interrupted edit. So try even if the dead letter seems
	// uneditable, and let Queue.Edit decide.
	if o.file != "" {
		body, err := readInput(o.file)
		if err != nil {
			return err
		}
		return o.send(ctx, c, detail, body)
	}

	if refusal != "" {
		return answer.RefusedError{Text: fmt.Sprintf("the dead letter %s cannot be edited: %s", detail.Name, refusal)}
	}
	if o.keepBody {
		return o.send(ctx, c, detail, detail.Body.Content)
	}
	return o.editAndSend(ctx, c, detail)
}

// editAndSend opens the body in the operator's editor and sends the result. If a changed body cannot be sent, its
// temporary file is kept, so that the operator's work is not lost.
func (o *editOptions) editAndSend(ctx context.Context, c *deadLetterCall, detail deadletters.Detail) error {
	body, draftPath, err := c.runEditor(ctx, detail)
	if err == nil {
		err = o.send(ctx, c, detail, body)
	}

	hasEdits := body != nil && !bytes.Equal(body, detail.Body.Content)
	if err != nil && hasEdits {
		command := c.commandFor("edit", detail.Name.String(), "--file", draftPath)
		return fmt.Errorf("%w\nYour version is kept. To send it: %s", err, command)
	}

	_ = os.Remove(draftPath) // there may be no file
	return err
}

// send replaces the dead letter by a message with this body. If that needs a risky new ID, it asks the operator first.
func (o *editOptions) send(ctx context.Context, c *deadLetterCall, detail deadletters.Detail, body []byte) error {
	unchanged := bytes.Equal(body, detail.Body.Content)
	keepsID := detail.ID != "" && detail.Edit.NewID == ""
	switch {
	case unchanged && keepsID:
		command := c.commandFor("retry", detail.Name.String())
		return errors.New("nothing was sent, because the body is unchanged. To send it as it is: " + command)
	case unchanged: // only the ID changes
		body = nil // tells Queue.Edit to keep the original bytes
	case len(body) == 0:
		return answer.Usagef("nothing was sent, because the new body is empty")
	}

	err := sendCorrection(ctx, c, detail.Name, deadletters.Correction{Body: body, Confirmed: o.yes})
	unconfirmed, needsConfirmation := errors.AsType[deadletters.UnconfirmedError](err)
	if !needsConfirmation {
		return err
	}

	// The operator has seen the risks in detail.Edit. The new body or a changed record can add others.
	for _, risk := range unconfirmed.Risks {
		if !slices.Contains(detail.Edit.Risks, risk) {
			c.printNote(answer.Sentence(risk))
		}
	}
	if err := c.confirm("Process it as a new event, under a new ID?"); err != nil {
		return err
	}

	return sendCorrection(ctx, c, detail.Name, deadletters.Correction{Body: body, Confirmed: true})
}

// sendCorrection calls Queue.Edit once, and prints the result if the message was sent.
func sendCorrection(
	ctx context.Context, c *deadLetterCall, name deadletters.Name, correction deadletters.Correction,
) error {
	ctx, stop := untilSignal(ctx)
	defer stop()

	edited, err := c.queue.Edit(ctx, name, correction, c.printProgress)
	sent := edited.Changed > 0
	if !sent {
		return err
	}

	text := fmt.Sprintf("sent to %s with the ID %s\n", c.queue.Name(), answer.DisplayID(edited.ID))
	printErr := c.printResult(edited, text)
	return errors.Join(err, printErr)
}

// runEditor lets the operator change the body in a temporary file. The caller removes the file, also after an error.
func (c *deadLetterCall) runEditor(
	ctx context.Context, detail deadletters.Detail,
) (body []byte, draftPath string, err error) {
	editor := cmp.Or(c.getenv("VISUAL"), c.getenv("EDITOR"))
	isBinary := detail.Body.Format == letter.FormatHex
	if editor == "" || isBinary {
		return nil, "", answer.Usagef(
			"editing needs EDITOR and a body that is text. Or run %s, change that file, and run %s",
			c.commandFor("show", detail.Name.String(), "--save-body", "body"),
			c.commandFor("edit", detail.Name.String(), "--file", "body"))
	}

	draft, err := os.CreateTemp("", "rabbitonce-*."+detail.Body.Format)
	if err != nil {
		return nil, "", fmt.Errorf("create a file for the editor: %w; set TMPDIR, or use --file", err)
	}
	draftPath = draft.Name()
	if err := writeAndClose(draft, detail.Body.Content); err != nil {
		return nil, draftPath, err
	}

	if err := openInEditor(ctx, editor, draftPath); err != nil {
		return nil, draftPath, fmt.Errorf("nothing was sent, because the editor %q failed: %w", editor, err)
	}

	body, err = os.ReadFile(draftPath)
	if !bytes.HasSuffix(detail.Body.Content, []byte("\n")) {
		body = bytes.TrimSuffix(body, []byte("\n")) // editors add a final line break
	}

	return body, draftPath, err
}

// openInEditor runs an editor on a file and waits for it to exit. A shell is used because editor may include
// arguments, such as "code --wait".
func openInEditor(ctx context.Context, editor, path string) error {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", editor+` "$1"`, "sh", path)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stderr // standard output is for the command's result
	cmd.Stderr = os.Stderr

	return cmd.Run()
}

// getenv returns the value of a variable in the command's environment, or "".
func (c *deadLetterCall) getenv(name string) string {
	for _, setting := range c.environ {
		if value, ok := strings.CutPrefix(setting, name+"="); ok {
			return value
		}
	}

	return ""
}

// readInput reads a whole file, or standard input for the path "-".
func readInput(path string) ([]byte, error) {
	input, err := openInput(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = input.Close() }()
	return io.ReadAll(input)
}
