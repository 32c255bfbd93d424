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
)

// packageOrder lists the packages of proxy. Each may import only those before it.
var packageOrder = strings.Fields("answer backoff config broker broker/session broker/publish republish status flow tracing pipeline redrive inspect page process admin check command")

func within(pkg, tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") }

func TestImportsPointOneWay(t *testing.T) {
	rank := func(pkg string) int { return slices.Index(packageOrder, strings.TrimPrefix(pkg, "proxy/")) }
	for name, file := range productFiles(t) {
		from := path.Dir(name)
		tree, _, _ := strings.Cut(from, "/")
		for _, imported := range importsOf(file) {
			to, ours := strings.CutPrefix(imported, "rabbitonce/")
			switch {
			case !ours || from == "proxy":
			case tree != "proxy" && !within(to, tree):
				t.Errorf("%s imports %s: dedup and forward know neither each other nor proxy", name, to)
			case within(to, "proxy") && (rank(to) < 0 || rank(to) >= rank(from)):
				t.Errorf("%s imports %s, which is not below it", name, to)
			}
		}
	}
}

func TestLibrariesStayInTheirPackages(t *testing.T) {
	files := productFiles(t)
	for library, home := range map[string]string{
		"github.com/rabbitmq/amqp091-go":                    "proxy/broker",
		"github.com/redis/go-redis/v9":                      "dedup",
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

// productFiles parses the Go files of the product, without tests and test programs. Keys are paths from the root.
func productFiles(t *testing.T) map[string]*ast.File {
	t.Helper()
	files := map[string]*ast.File{}
	for _, tree := range []string{"proxy", "dedup", "forward"} {
		err := filepath.WalkDir("../"+tree, func(file string, _ fs.DirEntry, err error) error {
			name := strings.TrimPrefix(filepath.ToSlash(file), "../")
			if name == "proxy/internal" {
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
