//go:build release

package workflows

import (
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/must"
)

// command is one run of go test.
type command struct {
	tags      []string // with "race" under the race detector
	packages  []string // patterns from the root, such as dedup or proxy/...
	run, skip string   // the top level of -run and -skip
}

var testProgram = regexp.MustCompile(`\bgo test |/gotestsum --format`)

// dryRun returns the recipes that make would run for these targets, one to a line.
func dryRun(t *testing.T, targets ...string) string {
	t.Helper()

	program := exec.CommandContext(t.Context(), "make", append([]string{"--dry-run"}, targets...)...)
	program.Dir = root
	program.Env = slices.DeleteFunc(program.Environ(), isChoiceOfTheCaller)

	output, err := program.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", program, err, output)
	}
	return strings.ReplaceAll(string(output), "\\\n", " ")
}

func isChoiceOfTheCaller(variable string) bool {
	return strings.HasPrefix(variable, "MAKEFLAGS=") || strings.HasPrefix(variable, "TEST=")
}

// commandsOf finds the runs of go test in recipes.
func commandsOf(recipes string) []command {
	var commands []command
	for line := range strings.Lines(recipes) {
		if testProgram.MatchString(line) {
			commands = append(commands, parseCommand(line))
		}
	}
	return commands
}

func parseCommand(line string) command {
	var c command
	previous := ""

	for word := range strings.FieldsSeq(line) {
		word = strings.Trim(word, "'")
		topLevel, _, _ := strings.Cut(word, "/")

		switch {
		case previous == "-tags":
			c.tags = append(c.tags, strings.Split(word, ",")...)
		case previous == "-run":
			c.run = topLevel
		case previous == "-skip":
			c.skip = topLevel
		case word == "-race":
			c.tags = append(c.tags, "race")
		case topLevel == ".":
			c.packages = append(c.packages, path.Clean(word))
		}
		previous = word
	}
	return c
}

// builds reports whether the command compiles a file.
func (c command) builds(file sourceFile) bool {
	folder := path.Dir(file.name)
	isNamed := slices.ContainsFunc(c.packages, func(pattern string) bool {
		tree, isTree := strings.CutSuffix(pattern, "...")
		return pattern == folder || isTree && strings.HasPrefix(folder+"/", tree)
	})
	return isNamed && file.isBuiltWith(c.tags)
}

// runs reports whether the command runs a test of a file.
func (c command) runs(t *testing.T, file sourceFile, test string) bool {
	t.Helper()

	if !c.builds(file) {
		return false
	}

	isChosen, err := regexp.MatchString(c.run, test)
	must.Succeed(t, err)

	isSkipped, err := regexp.MatchString(c.skip, test)
	must.Succeed(t, err)

	return isChosen && (c.skip == "" || !isSkipped)
}
