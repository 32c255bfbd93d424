//go:build release

package compat

import (
	"archive/zip"
	"bytes"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

const root = "../../../../../.."

// tree is the source of the module at one commit. It type-checks a package when that is first imported.
type tree struct {
	module    string
	positions *token.FileSet
	files     map[string][]*ast.File // by folder
	checked   map[string]*types.Package
	libraries types.Importer
}

// parseTree parses the files that a build on this system uses, except tests.
func parseTree(t *testing.T, source fs.FS) *tree {
	t.Helper()
	goMod, err := fs.ReadFile(source, "go.mod")
	must.Succeed(t, err)
	tr := &tree{
		module:    strings.Fields(string(goMod))[1],
		positions: token.NewFileSet(),
		files:     map[string][]*ast.File{},
		checked:   map[string]*types.Package{},
	}
	system := build.Default
	system.OpenFile = func(name string) (io.ReadCloser, error) { return source.Open(name) }
	err = fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != "." && (entry.Name()[0] == '.' || entry.Name() == "testdata") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		if built, err := system.MatchFile(path.Split(name)); !built {
			return err
		}
		text, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(tr.positions, name, text, parser.SkipObjectResolution)
		tr.files[path.Dir(name)] = append(tr.files[path.Dir(name)], file)
		return err
	})
	must.Succeed(t, err)
	return tr
}

// public lists the folders of the packages that another module can import.
func (tr *tree) public() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(tr.files)), func(folder string) bool {
		return slices.Contains(strings.Split(folder, "/"), "internal") || tr.files[folder][0].Name.Name == "main"
	})
}

// Import implements types.Importer.
func (tr *tree) Import(importPath string) (*types.Package, error) {
	if folder, ours := strings.CutPrefix(importPath, tr.module+"/"); ours {
		return tr.check(folder)
	}
	return tr.libraries.Import(importPath)
}

func (tr *tree) check(folder string) (*types.Package, error) {
	if pkg := tr.checked[folder]; pkg != nil {
		return pkg, nil
	}
	config := types.Config{Importer: tr, IgnoreFuncBodies: true}
	pkg, err := config.Check(tr.module+"/"+folder, tr.positions, tr.files[folder], nil)
	if err != nil {
		return nil, err
	}
	tr.checked[folder] = pkg
	return pkg, nil
}

// shareLibraries lets the trees import the same compiled libraries, so that a library's type is identical in all of them.
func shareLibraries(t *testing.T, trees ...*tree) {
	t.Helper()
	imports := map[string]bool{}
	for _, tr := range trees {
		seen := map[string]bool{}
		for _, folder := range tr.public() {
			tr.collectLibraries(folder, seen, imports)
		}
	}
	if len(imports) == 0 {
		return
	}
	arguments := slices.AppendSeq([]string{"list", "-export", "-f", "{{.ImportPath}}={{.Export}}"}, maps.Keys(imports))
	compiled := map[string]string{}
	for line := range strings.Lines(string(run(t, "go", arguments...))) {
		importPath, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		compiled[importPath] = file
	}
	libraries := importer.ForCompiler(token.NewFileSet(), "gc", func(importPath string) (io.ReadCloser, error) {
		return os.Open(compiled[importPath])
	})
	for _, tr := range trees {
		tr.libraries = libraries
	}
}

// collectLibraries adds the libraries that a package imports, directly or through other packages of the tree.
func (tr *tree) collectLibraries(folder string, seen, libraries map[string]bool) {
	if seen[folder] {
		return
	}
	seen[folder] = true
	for _, file := range tr.files[folder] {
		for _, spec := range file.Imports {
			importPath := strings.Trim(spec.Path.Value, `"`)
			if next, ours := strings.CutPrefix(importPath, tr.module+"/"); ours {
				tr.collectLibraries(next, seen, libraries)
			} else {
				libraries[importPath] = true
			}
		}
	}
}

// sourceAt returns the files of a commit.
func sourceAt(t *testing.T, commit string) fs.FS {
	t.Helper()
	archive := run(t, "git", "archive", "--format=zip", "-0", commit)
	source, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	must.Succeed(t, err)
	return source
}

// run runs a program in the module's root and returns its output.
func run(t *testing.T, program string, arguments ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	command := exec.CommandContext(t.Context(), program, arguments...)
	command.Dir, command.Stderr = root, &stderr
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s %s (the test needs a clone with its history): %v\n%s", program, arguments[0], err, &stderr)
	}
	return output
}
