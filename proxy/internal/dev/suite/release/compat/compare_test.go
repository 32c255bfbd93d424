//go:build release

package compat

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

// comparison finds what a program that compiled against the old tree would miss in the current one.
type comparison struct {
	old        *tree
	successors map[*types.TypeName]types.Type // the current type that stands for each named type of the old tree
	unchecked  []*types.Named                 // old types whose successor is known and not yet compared
	breaks     []string
}

// breaks lists the incompatible changes from old to current, each as "name: what happened".
func breaks(t *testing.T, old, current *tree) []string {
	t.Helper()
	c := &comparison{old: old, successors: map[*types.TypeName]types.Type{}}
	var typeNames, others [][2]types.Object
	for _, folder := range old.public() {
		if current.files[folder] == nil {
			c.report(folder, "package removed")
			continue
		}
		before, after := scope(t, old, folder), scope(t, current, folder)
		for _, name := range before.Names() {
			pair := [2]types.Object{before.Lookup(name), after.Lookup(name)}
			switch {
			case !token.IsExported(name):
			case kind(pair[0]) == "type":
				typeNames = append(typeNames, pair)
			default:
				others = append(others, pair)
			}
		}
	}
	for _, pair := range slices.Concat(typeNames, others) { // a type's name decides its successor, not its first use
		c.compareObjects(c.nameOf(pair[0]), pair[0], pair[1])
	}
	for i := 0; i < len(c.unchecked); i++ { // grows meanwhile
		c.compareNamed(c.unchecked[i], c.successors[c.unchecked[i].Obj()])
	}
	return c.breaks
}

func scope(t *testing.T, tr *tree, folder string) *types.Scope {
	t.Helper()
	pkg, err := tr.check(folder)
	must.Succeed(t, err)
	return pkg.Scope()
}

func (c *comparison) report(name, format string, arguments ...any) {
	c.breaks = append(c.breaks, name+": "+fmt.Sprintf(format, arguments...))
}

func (c *comparison) nameOf(object types.Object) string {
	return strings.TrimPrefix(object.Pkg().Path(), c.old.module+"/") + "." + object.Name()
}

func (c *comparison) compareObjects(name string, old, current types.Object) {
	switch {
	case current == nil:
		c.report(name, "removed")
	case kind(old) != kind(current):
		c.report(name, "was a %s, is a %s", kind(old), kind(current))
	case !c.same(old.Type(), current.Type()):
		c.report(name, "was %s, is %s", old.Type(), current.Type())
	case kind(old) == "constant":
		if was, is := old.(*types.Const).Val(), current.(*types.Const).Val(); !constant.Compare(was, token.EQL, is) {
			c.report(name, "was %s, is %s", was, is)
		}
	}
}

func kind(object types.Object) string {
	switch object.(type) {
	case *types.TypeName:
		return "type"
	case *types.Const:
		return "constant"
	case *types.Func:
		return "function"
	}
	return "variable"
}

// compareNamed compares a named type with its successor, in what another package can use of it.
func (c *comparison) compareNamed(old *types.Named, current types.Type) {
	name := c.nameOf(old.Obj())
	if types.Comparable(old) && !types.Comparable(current) {
		c.report(name, "no longer comparable")
	}
	_, wasStruct := old.Underlying().(*types.Struct)
	_, isStruct := current.Underlying().(*types.Struct)
	was, wasInterface := old.Underlying().(*types.Interface)
	is, isInterface := current.Underlying().(*types.Interface)
	switch {
	case wasStruct && isStruct:
	case wasInterface && isInterface:
		if exportedMethods(was) == was.NumMethods() && is.NumMethods() > was.NumMethods() { // else only we implement it
			c.report(name, "demands more methods")
		}
	case !c.same(old.Underlying(), current.Underlying()):
		c.report(name, "was %s, is %s", old.Underlying(), current.Underlying())
		return
	}
	before, after := members(old), members(current)
	for _, key := range slices.Sorted(maps.Keys(before)) {
		c.compareObjects(name+"."+key, before[key].object, after[key].object)
		if after[key].object != nil && before[key].direct && !after[key].direct {
			c.report(name+"."+key, "now promoted, or a method of the pointer only")
		}
	}
}

func exportedMethods(of *types.Interface) (n int) {
	for method := range of.Methods() {
		if method.Exported() {
			n++
		}
	}
	return n
}

// member is an exported field or method.
type member struct {
	object types.Object
	direct bool // a field that a literal can set, or a method of the value
}

func members(of types.Type) map[string]member {
	found := map[string]member{}
	for _, name := range fieldNames(of, map[types.Type]bool{}) {
		if field, index, _ := types.LookupFieldOrMethod(of, true, nil, name); field != nil {
			found[name] = member{field, len(index) == 1}
		}
	}
	for _, receiver := range []types.Type{types.NewPointer(of), of} {
		for method := range types.NewMethodSet(receiver).Methods() {
			if method.Obj().Exported() {
				found[method.Obj().Name()] = member{method.Obj(), receiver == of}
			}
		}
	}
	return found
}

// fieldNames lists the exported fields of a struct and of the structs that it embeds.
func fieldNames(of types.Type, seen map[types.Type]bool) (names []string) {
	if pointer, ok := types.Unalias(of).(*types.Pointer); ok {
		of = pointer.Elem()
	}
	fields, ok := of.Underlying().(*types.Struct)
	if !ok || seen[of] {
		return nil
	}
	seen[of] = true
	for field := range fields.Fields() {
		if field.Exported() {
			names = append(names, field.Name())
		}
		if field.Embedded() {
			names = append(names, fieldNames(field.Type(), seen)...)
		}
	}
	return names
}
