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
	"sync"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

// documentedPackages reads the order of the table of packages.
func documentedPackages(t *testing.T) (order []string) {
	t.Helper()
	for _, row := range pageRows(t, "docs/architecture.md", "## Packages") {
		if name, ok := quoted(row[0]); ok {
			order = append(order, name)
		}
	}
	return order
}

func within(pkg, tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") }

func TestImportsPointOneWay(t *testing.T) {
	order := documentedPackages(t)
	for name, file := range productFiles(t) {
		tree, _, _ := strings.Cut(name, "/")
		if !slices.Contains(order, path.Dir(name)) {
			t.Errorf("the table of packages lacks that of %s", name)
		}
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

// The code of one delivery knows its features by interfaces only.
func TestOnlyTheWiringImportsFeatures(t *testing.T) {
	const parts = "proxy/pipeline/internal/"
	features := []string{
		parts + "batching", parts + "failover", parts + "longwork", parts + "ordering", parts + "outage", parts + "resolve",
	}
	forbidden := append([]string{"proxy/jobs", "proxy/table", "proxy/table/resolver"}, features...)
	for name, file := range productFiles(t) {
		if !strings.HasPrefix(name, parts) || slices.Contains(features, path.Dir(name)) {
			continue
		}
		for _, imported := range importsOf(file) {
			if slices.Contains(forbidden, strings.TrimPrefix(imported, "rabbitonce/")) {
				t.Errorf("%s imports %s: declare an interface, and connect it in pipeline/wiring.go", name, imported)
			}
		}
	}
}

func TestLibrariesStayInTheirPackages(t *testing.T) {
	files := productFiles(t)
	for library, home := range map[string]string{
		"github.com/rabbitmq/amqp091-go":                    "proxy/broker",
		"github.com/redis/go-redis/v9":                      "dedup",
		"github.com/jackc/pgx/v5/pgconn":                    "dedup/database",
		"github.com/go-sql-driver/mysql":                    "dedup/database",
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

// notProduct is the folder of test helpers, test suites and tools.
const notProduct = "proxy/internal/dev"

// productFiles returns the Go files of the product, without tests and test programs. Keys are paths from the root.
// All tests share the result.
func productFiles(t *testing.T) map[string]*ast.File {
	t.Helper()
	files, err := parseProduct()
	must.Succeed(t, err)

	if len(files) < 30 {
		t.Fatalf("found only %d files", len(files))
	}
	return files
}

var parseProduct = sync.OnceValues(func() (map[string]*ast.File, error) {
	files := map[string]*ast.File{}
	for _, tree := range []string{"proxy", "dedup", "forward"} {
		err := filepath.WalkDir("../"+tree, func(file string, _ fs.DirEntry, err error) error {
			name := strings.TrimPrefix(filepath.ToSlash(file), "../")
			if name == notProduct {
				return filepath.SkipDir
			}
			if err == nil && strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
				files[name], err = parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
})

func importsOf(file *ast.File) []string {
	var paths []string
	for _, spec := range file.Imports {
		paths = append(paths, strings.Trim(spec.Path.Value, `"`))
	}
	return paths
}
