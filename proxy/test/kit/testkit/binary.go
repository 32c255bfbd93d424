package testkit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// withoutProfile keeps test builds quick: with default.pgo, every library is compiled once more.
const withoutProfile = "-pgo=off"

// withoutCgo is how releases are built, and everything else that does not use the race detector.
const withoutCgo = "CGO_ENABLED=0"

// rareCollections saves the compiler and the linker CPU, as the Makefile's RARE_COLLECTIONS does.
var rareCollections = []string{"GOGC=off", "GOMEMLIMIT=1GiB"}

// Binary is the program, built from this module.
type Binary struct {
	Path string

	dir string
}

// Build compiles the program into a folder of its own. Build it once a test process: the compiler's cache makes the
// next one cheap, but the linker still runs. args are more arguments for go build.
func Build(ctx context.Context, race bool, args ...string) (*Binary, error) {
	cgo := withoutCgo
	if race {
		cgo = "CGO_ENABLED=1"
		args = append([]string{"-race"}, args...)
	}
	return build(ctx, []string{cgo}, append([]string{withoutProfile, "-ldflags=-w"}, args...)...)
}

// buildRelease compiles the program as make build does. args are more arguments for go build.
func buildRelease(ctx context.Context, args ...string) (*Binary, error) {
	args = append([]string{"-trimpath", "-ldflags", "-s -w"}, args...)
	return build(ctx, []string{withoutCgo}, args...)
}

func build(ctx context.Context, env []string, args ...string) (*Binary, error) {
	root, err := ModuleRoot(ctx)
	if err != nil {
		return nil, fmt.Errorf("build program: %w", err)
	}
	return buildIn(ctx, root, env, args...)
}

func buildIn(ctx context.Context, root string, env []string, args ...string) (*Binary, error) {
	dir, err := os.MkdirTemp("", "rabbitonce-build-")
	if err != nil {
		return nil, fmt.Errorf("build program: %w", err)
	}
	b := &Binary{Path: filepath.Join(dir, "rabbitonce"), dir: dir}
	args = append([]string{"build", "-buildvcs=false", "-o", b.Path}, args...)
	compile := exec.CommandContext(ctx, "go", append(args, ".")...)
	compile.Dir = root
	compile.Env = slices.Concat(compile.Environ(), rareCollections, env)
	if out, err := compile.CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("build program: %w:\n%s", err, out), b.Remove())
	}
	return b, nil
}

// Remove deletes the binary.
func (b *Binary) Remove() error { return os.RemoveAll(b.dir) }

// ModuleRoot is the folder of the module that the working folder is in.
func ModuleRoot(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("find module: %w", err)
	}
	file := strings.TrimSpace(string(out))
	if filepath.Base(file) != "go.mod" {
		return "", errors.New("find module: the working folder is in none")
	}
	return filepath.Dir(file), nil
}

// RepositoryPath turns a slash-separated path from the repository's root into a path from the working directory. It is for
// tests, which always run inside the repository, and panics elsewhere.
func RepositoryPath(name string) string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	path := filepath.FromSlash(name)
	for !isFile(filepath.Join(dir, "go.mod")) {
		if dir == filepath.Dir(dir) {
			panic("the working directory is outside the repository")
		}
		dir, path = filepath.Dir(dir), filepath.Join("..", path)
	}
	return path
}
