package testkit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// SyncsEverySecond are the arguments of a server that can lose its last writes with its machine.
func SyncsEverySecond() []string {
	return []string{"--appendfsync", "everysec", "--auto-aof-rewrite-percentage", "0"}
}

// PlanPowerCut returns a function that kills the server, and takes all that it writes from now on out of its append-only file.
func (r *Redis) PlanPowerCut() (cut func() error, err error) {
	files, err := filepath.Glob(filepath.Join(r.dir, "appendonlydir", "*.incr.aof"))
	if err != nil || len(files) == 0 {
		return nil, errors.Join(fmt.Errorf("no append-only file in %s", r.dir), err)
	}

	file := slices.Max(files)
	synced, err := os.Stat(file)
	if err != nil {
		return nil, err
	}

	return func() error { return errors.Join(r.Kill(), os.Truncate(file, synced.Size())) }, nil
}
