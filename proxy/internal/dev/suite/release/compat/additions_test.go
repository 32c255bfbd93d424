//go:build release

package compat

import (
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rabbitonce/proxy/internal/dev/kit/must"
)

const allowedFile = "testdata/allowed.txt"

// meantForImport are the packages whose exported names may grow freely.
var meantForImport = []string{"proxy", "dedup", "dedup/id", "forward"}

func TestNewNamesAreAllowed(t *testing.T) {
	t.Parallel()

	latest := released[len(released)-1]
	old, current := parseTree(t, sourceAt(t, latest)), parseTree(t, os.DirFS(root))
	shareLibraries(t, old, current)

	added := additions(t, old, current)
	allowed := allowedNames(t)

	for _, name := range added {
		if !slices.Contains(allowed, name) {
			t.Errorf("%s is a new exported name: unexport it, move it below an internal folder, or list it in %s", name, allowedFile)
		}
	}

	for _, name := range allowed {
		if !slices.Contains(added, name) {
			t.Errorf("%s is released or gone: remove it from %s", name, allowedFile)
		}
	}
}

func TestAdditionsAreFound(t *testing.T) {
	const moved = `import "m/internal/q"; type T = q.U`

	for name, tc := range map[string]struct {
		old, current, internal string
		want                   []string
	}{
		"function":               {current: "func F() {}", want: []string{"p.F"}},
		"constant and variable":  {current: "const C = 1; var V int", want: []string{"p.C", "p.V"}},
		"type with its members":  {current: "type T struct{ A, b int }", want: []string{"p.T", "p.T.A"}},
		"field":                  {old: "type T struct{}", current: "type T struct{ A int }", want: []string{"p.T.A"}},
		"promoted field":         {old: "type T struct{}", current: "type T struct{ e }; type e struct{ A int }", want: []string{"p.T.A"}},
		"method":                 {old: "type T int", current: "type T int; func (*T) M() {}", want: []string{"p.T.M"}},
		"method of an interface": {old: "type I interface{ m() }", current: "type I interface{ m(); N() }", want: []string{"p.I.N"}},
		"field behind an alias":  {old: "type T struct{}", current: moved, internal: "type U struct{ A int }", want: []string{"p.T.A"}},

		"unexported": {current: "type t struct{ A int }; func f() {}"},
		"internal":   {internal: "func F() {}"},
		"moved":      {old: "type T struct{ A int }", current: moved, internal: "type U struct{ A int }"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			got := additions(t, smallTree(t, tc.old, ""), smallTree(t, tc.current, tc.internal))
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("additions (-want +got):\n%s", diff)
			}
		})
	}
}

// additions lists the exported names that current has and old lacks, outside the packages that are meant for import.
func additions(t *testing.T, old, current *tree) []string {
	t.Helper()

	names := exportedNames(t, current)
	for name := range exportedNames(t, old) {
		delete(names, name)
	}
	return slices.Sorted(maps.Keys(names))
}

// exportedNames has the forms folder.Name and folder.Type.Member.
func exportedNames(t *testing.T, tr *tree) map[string]bool {
	t.Helper()

	names := map[string]bool{}
	for _, folder := range tr.public() {
		if slices.Contains(meantForImport, folder) {
			continue
		}

		declared := scope(t, tr, folder)
		for _, name := range declared.Names() {
			if !token.IsExported(name) {
				continue
			}
			names[folder+"."+name] = true

			typeName, isType := declared.Lookup(name).(*types.TypeName)
			if !isType {
				continue
			}
			for member := range members(typeName.Type()) {
				names[folder+"."+name+"."+member] = true
			}
		}
	}
	return names
}

func allowedNames(t *testing.T) []string {
	t.Helper()

	text, err := os.ReadFile(allowedFile)
	must.Succeed(t, err)

	var names []string
	for line := range strings.Lines(string(text)) {
		beforeComment, _, _ := strings.Cut(line, "#")
		names = append(names, strings.Fields(beforeComment)...)
	}
	return names
}
