package proxy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/doctest"

	"github.com/google/go-cmp/cmp"
)

// documentedPackages reads the table of packages: their order, and the job of each.
func documentedPackages(t *testing.T) (order []string, jobs map[string]string) {
	t.Helper()
	jobs = map[string]string{}
	for _, row := range pageRows(t, "docs/architecture.md", "## Packages") {
		if name, ok := quoted(row[0]); ok {
			order, jobs[name] = append(order, name), row[1]
		}
	}
	return order, jobs
}

func within(pkg, tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") }

func TestImportsPointOneWay(t *testing.T) {
	order, _ := documentedPackages(t)
	for name, file := range productFiles(t) {
		tree, _, _ := strings.Cut(name, "/")
		allowed := order[:max(slices.Index(order, path.Dir(name)), 0)]
		for _, imported := range importsOf(file) {
			to, ours := strings.CutPrefix(imported, "rabbitonce/")
			switch {
			case !ours:
			case tree != "proxy" && !within(to, tree):
				t.Errorf("%s imports %s: dedup and forward know neither each other nor proxy", name, to)
			case to != "docs" && !slices.Contains(allowed, to):
				t.Errorf("%s imports %s, which the table of packages does not list before it", name, to)
			}
		}
	}
}

func TestPackagesStateTheirJobs(t *testing.T) {
	stated := map[string]string{}
	for name, file := range productFiles(t) {
		line, _, _ := strings.Cut(file.Doc.Text(), "\n")
		job, _, _ := strings.Cut(strings.TrimPrefix(line, "Package "+file.Name.Name+" "), ". ")
		stated[path.Dir(name)] += strings.TrimSuffix(job, ".")
	}
	_, jobs := documentedPackages(t)
	if diff := cmp.Diff(stated, jobs); diff != "" {
		t.Errorf("jobs differ (-first line of doc.go +table of packages):\n%s", diff)
	}
}

func TestPackagesStaySmall(t *testing.T) {
	lines := map[string]int{}
	for name := range productFiles(t) {
		lines[path.Dir(name)] += strings.Count(doctest.Read(t, name), "\n")
	}
	large := []string{"proxy/pipeline", "proxy/broker", "proxy/config"}
	for pkg, n := range lines {
		if n > 1600 && within(pkg, "proxy") && !slices.Contains(large, pkg) {
			t.Errorf("%s has %d lines: split it", pkg, n)
		}
	}
}

func TestLargeTypesGiveAReason(t *testing.T) {
	const reason = "It has many fields because"
	for name, file := range productFiles(t) {
		var comment string
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.GenDecl:
				comment = strings.ReplaceAll(node.Doc.Text(), "\n", " ")
			case *ast.TypeSpec:
				if s, ok := node.Type.(*ast.StructType); ok && s.Fields.NumFields() > 15 && !strings.Contains(comment, reason) {
					t.Errorf("%s: %s has %d fields: divide it, or add %q to its comment", name, node.Name, s.Fields.NumFields(), reason)
				}
			}
		}
	}
}

func TestLibrariesStayInTheirPackages(t *testing.T) {
	files := productFiles(t)
	for library, home := range map[string]string{
		"github.com/rabbitmq/amqp091-go":                    "proxy/broker",
		"github.com/redis/go-redis/v9":                      "dedup",
		"github.com/jackc/pgx/v5/pgconn":                    "proxy/table",
		"github.com/go-sql-driver/mysql":                    "proxy/table",
		"github.com/go-chi/chi/v5":                          "proxy/admin",
		"go.opentelemetry.io/otel/exporters/otlp/otlptrace": "proxy/tracing",
		"google.golang.org/protobuf/proto":                  "proxy/tracing",
	} {
		used := false
		for name, file := range files {
			if !slices.Contains(importsOf(file), library) {
				continue
			}
			used = true
			if !within(name, home) {
				t.Errorf("%s imports %s, which only %s may", name, library, home)
			}
		}
		if !used {
			t.Errorf("nothing imports %s", library)
		}
	}
}

// notProduct are the folders of test helpers, test suites and tools.
var notProduct = []string{"proxy/internal/kit", "proxy/internal/suite", "proxy/internal/cmd"}

// productFiles parses the Go files of the product, without tests and test programs. Keys are paths from the root.
func productFiles(t *testing.T) map[string]*ast.File {
	t.Helper()
	files := map[string]*ast.File{}
	for _, tree := range []string{"proxy", "dedup", "forward"} {
		err := filepath.WalkDir("../"+tree, func(file string, _ fs.DirEntry, err error) error {
			name := strings.TrimPrefix(filepath.ToSlash(file), "../")
			if slices.Contains(notProduct, name) {
				return filepath.SkipDir
			}
			if err == nil && strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
				files[name], err = parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(files) < 30 {
		t.Fatalf("found only %d files", len(files))
	}
	return files
}

func importsOf(file *ast.File) []string {
	var paths []string
	for _, spec := range file.Imports {
		paths = append(paths, strings.Trim(spec.Path.Value, `"`))
	}
	return paths
}
