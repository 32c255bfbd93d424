package compat

import (
	"os/exec"
	"testing"
)

func TestReleasedAPIStillCompiles(t *testing.T) {
	// -export compiles without linking; -e reports all errors instead of the first ten.
	output, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-gcflags=-e", "./testdata/released").CombinedOutput()
	if err != nil {
		t.Fatalf("a program that uses the released API no longer compiles: %v\n%s", err, output)
	}
}
