package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
)

// maxBackupInMemory bounds each backup that a console without a writable folder keeps.
const maxBackupInMemory = 2 << 20

// markDone marks dead letters as done, and keeps the way to undo that. exportName is the file that the operator has
// downloaded, or "".
func (p *plan) markDone(
	ctx context.Context, names letter.Names, exportName string, onProgress deadletters.ProgressFunc,
) (result deadletters.Result, err error) {
	q := p.queue
	done := undo{path: exportName}

	switch {
	case p.savesBackup():
		result, done.path, err = q.markDoneWithBackup(ctx, names, onProgress)
		done.hasFile = true
	case len(names) <= maxForSecondPass:
		var backup memoryBackup
		result, err = q.deadLetters.MarkDone(ctx, names, &backup, onProgress)
		done.content = backup.content.Bytes()
	default:
		result, err = q.deadLetters.MarkDone(ctx, names, nil, onProgress)
	}
	if !mayHaveChanged(result) {
		return result, err
	}

	if done.path != "" {
		done.command = q.command("dead-letters import", done.path, result.UndoOptions()...)
		q.log.Info("dead letters were marked as done", "queue", q.Name, "undo", done.command) // it outlasts the console
	}
	if done.hasButton() || done.command != "" {
		done.title = resultTitle(doneAction, result)
		done.recorded = result.Recorded
		q.undos.add(done)
	}
	return result, err
}

// memoryBackup is a deadletters.Backup that is empty once it has exceeded maxBackupInMemory.
type memoryBackup struct {
	content bytes.Buffer
	written int
}

func (b *memoryBackup) Write(p []byte) (int, error) {
	b.written += len(p)
	if b.written > maxBackupInMemory {
		b.content = bytes.Buffer{}
		return len(p), nil
	}
	return b.content.Write(p)
}

func (*memoryBackup) Sync() error { return nil }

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
