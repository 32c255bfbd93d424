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

func editAction() Command {
	return Command{
		Name: "edit", Arguments: "QUEUE [NAME]", Short: "correct the body of a dead letter, and retry it",
		Long: `Opens the body in VISUAL or EDITOR, unless --file or --keep-body is given. The message keeps its ID. After an unknown outcome
it is refused. A conflict, or a message without an ID, is sent under a new ID, in the place that DEDUP_ID_FROM names.
Asks first for a conflict, whose work may be done already, and before the new ID overwrites a value.`,
		setup: func(flags *flag.FlagSet) action {
			file := flags.String("file", "", "take the new body from this `FILE`, - for standard input")
			keep := flags.Bool("keep-body", false, "change nothing but the ID of a conflict or a message without one")
			yes := flags.Bool("yes", false, "do not ask")
			return withSelector(flags, func(ctx context.Context, c *letterCall) error {
				if *keep && *file != "" {
					return answer.Usagef("give either --file or --keep-body")
				}
				return editLetter(ctx, c, *file, *keep, *yes)
			})
		},
	}
}

func editLetter(ctx context.Context, c *letterCall, file string, keep, yes bool) error {
	d, err := c.selectOne(ctx)
	if err != nil {
		return err
	}
	if d.Edit.Refusal == "" {
		c.warnOfReturn(ctx)
		for _, line := range editRuleLines(d.Edit) {
			c.note(line)
		}
	}

	switch {
	case file != "": // not refused here: it may repeat an interrupted edit
		body, err := readInput(file)
		if err != nil {
			return err
		}
		return sendEdited(ctx, c, d, body, yes)
	case d.Edit.Refusal != "":
		return answer.RefusedError{Text: fmt.Sprintf("the dead letter %s cannot be edited: %s", d.Name, d.Edit.Refusal)}
	case keep:
		return sendEdited(ctx, c, d, d.Body.Content, yes)
	}
	body, draft, err := c.runEditor(ctx, d)
	if err == nil {
		err = sendEdited(ctx, c, d, body, yes)
	}
	if err != nil && body != nil && !bytes.Equal(body, d.Body.Content) {
		return fmt.Errorf("%w\nYour version is kept. To send it: %s", err, c.suggest("edit", d.Name.String(), "--file", draft))
	}
	_ = os.Remove(draft) // there may be none
	return err
}

func sendEdited(ctx context.Context, c *letterCall, d deadletters.Detail, body []byte, yes bool) error {
	switch isSame := bytes.Equal(body, d.Body.Content); {
	case isSame && d.Edit.NewID == "" && d.ID != "":
		return errors.New("nothing was sent, because the body is unchanged. To send it as it is: " + c.suggest("retry", d.Name.String()))
	case isSame:
		body = nil
	case len(body) == 0:
		return answer.Usagef("nothing was sent, because the new body is empty")
	}

	err := sendCorrection(ctx, c, d.Name, deadletters.Correction{Body: body, Confirmed: yes})
	unconfirmed, ok := errors.AsType[deadletters.UnconfirmedError](err)
	if !ok {
		return err
	}

	for _, risk := range unconfirmed.Risks {
		if !slices.Contains(d.Edit.Risks, risk) { // the body or the record has changed since editLetter showed them
			c.note(answer.Sentence(risk))
		}
	}
	if err := c.confirm("Process it as a new event, under a new ID?"); err != nil {
		return err
	}
	return sendCorrection(ctx, c, d.Name, deadletters.Correction{Body: body, Confirmed: true})
}

func sendCorrection(ctx context.Context, c *letterCall, name deadletters.Name, correction deadletters.Correction) error {
	ctx, stop := untilSignal(ctx)
	defer stop()

	edited, err := c.queue.Edit(ctx, name, correction, c.watch)
	if edited.Changed == 0 {
		return err
	}
	return errors.Join(err, c.printResult(edited, fmt.Sprintf("sent to %s with the ID %s\n", c.queue.Name(), answer.DisplayID(edited.ID))))
}

// runEditor lets the operator change the body in a temporary file, which the caller removes.
func (c *letterCall) runEditor(ctx context.Context, d deadletters.Detail) (body []byte, draft string, err error) {
	editor := cmp.Or(c.variable("VISUAL"), c.variable("EDITOR"))
	if editor == "" || d.Body.Form == letter.FormHex {
		return nil, "", answer.Usagef("editing needs EDITOR and a body that is text. Or run %s, change that file, and run %s",
			c.suggest("show", d.Name.String(), "--save-body", "body"), c.suggest("edit", d.Name.String(), "--file", "body"))
	}
	file, err := os.CreateTemp("", "rabbitonce-*."+d.Body.Form)
	if err != nil {
		return nil, "", fmt.Errorf("create a file for the editor: %w; set TMPDIR, or use --file", err)
	}
	_, err = file.Write(d.Body.Content)
	if err = errors.Join(err, file.Close()); err != nil {
		return nil, file.Name(), err
	}
	run := exec.CommandContext(ctx, "/bin/sh", "-c", editor+` "$1"`, "sh", file.Name()) // the variable may have arguments, as for git
	run.Stdin, run.Stdout, run.Stderr = os.Stdin, os.Stderr, os.Stderr
	if err := run.Run(); err != nil {
		return nil, file.Name(), fmt.Errorf("nothing was sent, because the editor %q failed: %w", editor, err)
	}
	if body, err = os.ReadFile(file.Name()); !bytes.HasSuffix(d.Body.Content, []byte("\n")) {
		body = bytes.TrimSuffix(body, []byte("\n")) // editors add it
	}
	return body, file.Name(), err
}

func (c *letterCall) variable(name string) string {
	for _, setting := range c.environ {
		if value, ok := strings.CutPrefix(setting, name+"="); ok {
			return value
		}
	}
	return ""
}

func readInput(path string) ([]byte, error) {
	input, err := openInput(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = input.Close() }()
	return io.ReadAll(input)
}
