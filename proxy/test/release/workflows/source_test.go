//go:build release

package workflows

import (
	"go/build/constraint"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/must"
)

const root = "../../../.."

// platformTags are true on the machines of CI.
var platformTags = []string{"linux", "unix"}

// sourceFile is a Go file of the module.
type sourceFile struct {
	name       string          // from the root
	constraint constraint.Expr // nil without a //go:build line
	tests      []string
}

var (
	buildLine    = regexp.MustCompile(`(?m)^//go:build .*`)
	testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)
)

func sourceFiles(t *testing.T) []sourceFile {
	t.Helper()

	var files []sourceFile
	source := os.DirFS(root)

	err := fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (entry.Name()[0] == '.' || entry.Name() == "testdata"):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go"):
			return nil
		}

		text, err := fs.ReadFile(source, name)
		files = append(files, parseFile(t, name, string(text)))
		return err
	})
	must.Succeed(t, err)

	if len(files) < 100 {
		t.Fatalf("found only %d Go files", len(files))
	}
	return files
}

func parseFile(t *testing.T, name, text string) sourceFile {
	t.Helper()
	file := sourceFile{name: name}

	if line := buildLine.FindString(text); line != "" {
		var err error
		file.constraint, err = constraint.Parse(line)
		must.Succeed(t, err)
	}

	if strings.HasSuffix(name, "_test.go") {
		for _, match := range testFunction.FindAllStringSubmatch(text, -1) {
			file.tests = append(file.tests, match[1])
		}
	}
	return file
}

func (f sourceFile) isBuiltWith(tags []string) bool {
	return f.constraint == nil || f.constraint.Eval(func(tag string) bool {
		return slices.Contains(tags, tag) || slices.Contains(platformTags, tag)
	})
}
