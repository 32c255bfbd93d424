//go:build release

package workflows

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"rabbitonce/proxy/test/kit/must"
)

// allTargets returns the weekly run's targets and the jobs of CI.
func allTargets(t *testing.T) []string {
	targets := matrixOf(t, "weekly.yml", "target")
	for _, job := range matrixOf(t, "test.yml", "job") {
		targets = append(targets, "job-"+job)
	}
	return targets
}

func TestEveryTestIsInAJob(t *testing.T) {
	commands := commandsOf(dryRun(t, allTargets(t)...))
	for _, problem := range testsLeftOut(t, commands, sourceFiles(t)) {
		t.Error(problem)
	}
}

func TestGitHubAndTheScriptRunEveryJob(t *testing.T) {
	defined := namesIn(t, "Makefile", `(?m)^job-([a-z-]+):.*## `)

	if diff := cmp.Diff(defined, matrixOf(t, "test.yml", "job")); diff != "" {
		t.Errorf("jobs (-Makefile +test.yml):\n%s", diff)
	}
	if diff := cmp.Diff(defined, namesIn(t, ".ci/run", `(?m)^(?:waiting|computing)=\((.*)\)`)); diff != "" {
		t.Errorf("jobs (-Makefile +.ci/run):\n%s", diff)
	}
}

func TestOmissionsAreFound(t *testing.T) {
	for name, tc := range map[string]struct{ constraint, recipe, want string }{
		"in a job":                   {"e2e", "go test -tags e2e -run 'TestA/x' ./p/...", ""},
		"tag mistyped in the file":   {"e2ee", "go test -tags e2e ./...", "no job runs TestA"},
		"tag mistyped in the recipe": {"e2e", "go test -tags e2ee ./...", "no job runs TestA"},
		"another package":            {"e2e", "go test -tags e2e ./p", "no job runs TestA"},
		"another name":               {"e2e", "go test -tags e2e -run TestB ./p/q", "no job runs TestA"},
		"skipped":                    {"e2e", "go test -tags e2e -skip A ./p/q", "no job runs TestA"},
		"only with the detector":     {"!race", "go test -race ./...", "no job runs TestA"},
	} {
		t.Run(name, func(t *testing.T) {
			files := []sourceFile{parseFile(t, "p/q/a_test.go", "//go:build "+tc.constraint+"\n\nfunc TestA(t *testing.T) {}")}

			notRun := testsLeftOut(t, commandsOf(tc.recipe), files)

			got := strings.Join(notRun, "\n")
			if !strings.HasPrefix(got, tc.want) || tc.want == "" && got != "" {
				t.Errorf("found %q, want %q", got, tc.want)
			}
		})
	}
}

func testsLeftOut(t *testing.T, commands []command, files []sourceFile) []string {
	t.Helper()

	var problems []string
	for _, file := range files {
		for _, test := range file.tests {
			isRun := slices.ContainsFunc(commands, func(c command) bool { return c.runs(t, file, test) })
			if !isRun && test != "TestMain" {
				problems = append(problems, fmt.Sprintf("no job runs %s of %s: correct the file's tag, or add its package to a job in the Makefile", test, file.name))
			}
		}
	}
	return problems
}

// matrixOf returns the sorted values of a key in a workflow's matrix.
func matrixOf(t *testing.T, workflow, key string) []string {
	t.Helper()
	text, err := os.ReadFile(path.Join(root, ".github/workflows", workflow))
	must.Succeed(t, err)

	var parsed struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix map[string][]string }
		}
	}
	must.Succeed(t, yaml.Unmarshal(text, &parsed))

	var values []string
	for _, job := range parsed.Jobs {
		values = append(values, job.Strategy.Matrix[key]...)
	}
	slices.Sort(values)
	return values
}

// namesIn returns the sorted words that a pattern captures in a file.
func namesIn(t *testing.T, file, pattern string) []string {
	t.Helper()

	text, err := os.ReadFile(path.Join(root, file))
	must.Succeed(t, err)

	var names []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		names = append(names, strings.Fields(match[1])...)
	}

	slices.Sort(names)
	return names
}
