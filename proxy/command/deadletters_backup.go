package command

import (
	"errors"
	"flag"
	"fmt"
	"path/filepath"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/output"
)

// backupOptions say where an action saves the dead letters that it removes.
type backupOptions struct {
	event string // for the default name, such as "discarded"
	path  string
	none  bool
}

func declareBackup(flags *flag.FlagSet, event string) *backupOptions {
	o := &backupOptions{event: event}
	flags.StringVar(&o.path, "backup", "", "write the backup to this new `FILE` (default QUEUE-"+event+"-TIME.jsonl)")
	flags.BoolVar(&o.none, "no-backup", false, "write no backup")
	return o
}

func (o *backupOptions) check() error {
	if o.none && o.path != "" {
		return output.Usagef("give either --backup or --no-backup")
	}
	return nil
}

// pathFor returns the file for a backup that is made now.
func (o *backupOptions) pathFor(c *deadLetterCall) string {
	if o.path != "" {
		return o.path
	}
	return filepath.Join(c.host.BackupFolder(), c.queue.BackupName(o.event))
}

// run calls change with a new backup file, or with nil if none is wanted or needed. It returns the file's path, or "".
func (o *backupOptions) run(
	c *deadLetterCall, selected deadletters.Selection, change func(deadletters.Backup) (deadletters.Result, error),
) (result deadletters.Result, path string, err error) {
	if err := o.check(); err != nil {
		return result, "", err
	}
	if o.none || selected.Count == 0 {
		result, err = change(nil)
		return result, "", err
	}

	path = o.pathFor(c)
	backup, err := deadletters.CreateFile(path)
	if err != nil {
		return result, "", fmt.Errorf("nothing was changed: %w. Choose another place with --backup FILE, or give --no-backup. "+
			"To keep a copy then, first run: %s >backup.jsonl", err, c.commandFor("export", c.selectionWithout()...))
	}

	result, err = change(backup)
	closeErr := backup.Close()
	removeIfEmpty(path)
	return result, path, errors.Join(err, closeErr)
}
