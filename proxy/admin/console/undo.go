package console

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
)

// markDone marks dead letters as done, and returns the command that undoes that. The command is "" if nothing has changed,
// or if there is neither a backup nor an export. exportName is the file that the operator has downloaded, or "".
func (p *plan) markDone(
	ctx context.Context, names letter.Names, exportName string, onProgress deadletters.ProgressFunc,
) (result deadletters.Result, undo string, err error) {
	path := exportName
	if p.savesBackup() {
		result, path, err = p.queue.markDoneWithBackup(ctx, names, onProgress)
	} else {
		result, err = p.queue.deadLetters.MarkDone(ctx, names, nil, onProgress)
	}
	if path == "" || !mayHaveChanged(result) {
		return result, "", err
	}

	undo = p.queue.command("dead-letters import", path, result.UndoOptions()...)
	p.queue.log.Info("dead letters were marked as done", "queue", p.queue.Name, "undo", undo) // a page shows it only once
	return result, undo, err
}

// markDoneWithBackup first saves the dead letters in the current folder. It keeps no file that has nothing to undo.
func (q *queue) markDoneWithBackup(
	ctx context.Context, names letter.Names, onProgress deadletters.ProgressFunc,
) (result deadletters.Result, path string, err error) {
	const noBackup = "nothing was marked as done, because no backup can be saved: %w"

	path, err = filepath.Abs(q.deadLetters.BackupName("done"))
	if err != nil {
		return result, "", fmt.Errorf(noBackup, err)
	}
	file, err := deadletters.CreateFile(path)
	if err != nil {
		return result, "", fmt.Errorf(noBackup, err)
	}

	result, err = q.deadLetters.MarkDone(ctx, names, file, onProgress)
	err = errors.Join(err, file.Close())
	if !mayHaveChanged(result) {
		err = errors.Join(err, os.Remove(path))
	}
	return result, path, err
}

func mayHaveChanged(result deadletters.Result) bool {
	return result.Changed > 0 || len(result.Unconfirmed) > 0 || !result.Recorded.IsZero()
}

// undoStep shows the command that undoes an action. It is nil without one.
func undoStep(command string) g.Node {
	return g.If(command != "", g.Group{
		h.P(g.Text("To undo this, run this command with the console's settings. The console's terminal shows it too. " +
			"If the file is on another machine, give - in its place, and pipe the file in.")),
		h.P(h.Code(h.ID("undo"), g.Text(command))),
	})
}
