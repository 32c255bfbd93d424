//go:build stacks

package services

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
)

const packagedToken = "the-token-that-only-root-can-read"

// operator runs commands on a host's machine. As with a package, the admin address has a token that only sudo provides.
type operator struct {
	t         *testing.T
	host      *host
	adminAddr string
	env       env
}

func newOperator(t *testing.T, h *host) *operator {
	o := &operator{t: t, host: h, adminAddr: h.reserve()}
	o.env = env{
		"PATH": strings.Join([]string{h.dir, filepath.Dir(shared.Binary.Path), os.Getenv("PATH")}, ":"),
		"HOME": h.dir, "ADMIN_ADDR": o.adminAddr, "GORACE": "atexit_sleep_ms=0",
	}
	o.install("sudo", fmt.Sprintf("#!/bin/sh\nDEFAULT_ADMIN_TOKEN=%s exec \"$@\"\n", packagedToken))
	return o
}

// settings are those of the replica that the operator's commands reach.
func (o *operator) settings() env {
	return env{"ADMIN_ADDR": o.adminAddr, "ADMIN_TOKEN": packagedToken}
}

// install puts a program on the PATH, and returns its path.
func (o *operator) install(name, content string) string {
	o.t.Helper()
	path := o.host.write(name, content)
	must.Succeed(o.t, os.Chmod(path, 0o755))
	return path
}

// command prepares lines for bash. They can still run while the test cleans up.
func (o *operator) command(lines string) *exec.Cmd {
	c := exec.CommandContext(context.WithoutCancel(o.t.Context()), "timeout", "5m", "bash", "-c", lines)
	c.Dir = o.host.dir
	for name, value := range o.env {
		c.Env = append(c.Env, name+"="+value)
	}
	return c
}

func (o *operator) run(lines string) error {
	if out, err := o.command(lines).CombinedOutput(); err != nil {
		return fmt.Errorf("%s\n%w: %s", lines, err, out)
	}
	return nil
}

func (o *operator) mustRun(lines string) {
	o.t.Helper()
	must.Succeed(o.t, o.run(lines))
}

// manualBlock returns the first code block below a heading of the page on operations.
func manualBlock(t *testing.T, heading string) string {
	t.Helper()
	return findInManual(t, heading, "(?s)```\\w+\n(.*?)```")
}

// manualCommand returns the command in the text below that heading which begins with these words.
func manualCommand(t *testing.T, heading, words string) string {
	t.Helper()
	return findInManual(t, heading, "`("+words+"[^`]*)`")
}

func findInManual(t *testing.T, heading, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(doctest.Section(t, "docs/3-run/operations.md", heading))
	if match == nil {
		t.Fatalf("the section %q has nothing like %s", heading, pattern)
	}
	return match[1]
}
