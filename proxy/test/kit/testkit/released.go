package testkit

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// ReleasedCommit is the previous release, whose replicas must be able to share queues and records with the present code.
const ReleasedCommit = "d8cfa237b74086a237b727ff4b22912297d0c966"

// buildingCommit lets one earlier version be built at a time. Most share their libraries, which builds that run at once would
// each compile, because none finds them in the cache yet.
var buildingCommit sync.Mutex

// BuildCommit compiles the program as it was at a commit of this repository.
func BuildCommit(ctx context.Context, commit string) (*Binary, error) {
	buildingCommit.Lock()
	defer buildingCommit.Unlock()

	root, err := ModuleRoot(ctx)
	if err != nil {
		return nil, err
	}
	source, err := os.MkdirTemp("", "rabbitonce-source-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(source)
	archive := filepath.Join(source, "source.tar")
	if out, err := exec.CommandContext(ctx, "git", "-C", root, "archive", "--output", archive, commit).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("commit %s is not in this checkout (in a shallow clone, run git fetch --unshallow): %w: %s", commit, err, out)
	}
	if out, err := exec.CommandContext(ctx, "tar", "-xf", archive, "-C", source).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("unpack commit %s: %w: %s", commit, err, out)
	}

	// With -trimpath, the compiler's cache serves the next call, although its folder is another.
	return buildIn(ctx, source, []string{withoutCgo}, "-trimpath", "-ldflags=-w", withoutProfile)
}
