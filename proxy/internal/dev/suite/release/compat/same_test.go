//go:build release

package compat

import (
	"go/types"
	"iter"
	"slices"
	"strings"
)

// same is types.Identical across two trees: a named type of the old tree equals its successor.
func (c *comparison) same(old, current types.Type) bool {
	current = types.Unalias(current)
	switch was := types.Unalias(old).(type) {
	case *types.Named:
		is, ok := current.(*types.Named)
		return ok && c.succeeds(was.Origin(), is.Origin()) && pairwise(was.TypeArgs().Types(), is.TypeArgs().Types(), c.same)
	case *types.TypeParam:
		is, ok := current.(*types.TypeParam)
		return ok && was.Index() == is.Index()
	case *types.Pointer:
		is, ok := current.(*types.Pointer)
		return ok && c.same(was.Elem(), is.Elem())
	case *types.Slice:
		is, ok := current.(*types.Slice)
		return ok && c.same(was.Elem(), is.Elem())
	case *types.Array:
		is, ok := current.(*types.Array)
		return ok && was.Len() == is.Len() && c.same(was.Elem(), is.Elem())
	case *types.Map:
		is, ok := current.(*types.Map)
		return ok && c.same(was.Key(), is.Key()) && c.same(was.Elem(), is.Elem())
	case *types.Chan:
		is, ok := current.(*types.Chan)
		return ok && was.Dir() == is.Dir() && c.same(was.Elem(), is.Elem())
	case *types.Struct:
		is, ok := current.(*types.Struct)
		return ok && pairwise(was.Fields(), is.Fields(), func(a, b *types.Var) bool { return a.Name() == b.Name() && c.sameType(a, b) })
	case *types.Interface:
		is, ok := current.(*types.Interface)
		return ok && (was.IsMethodSet() && is.IsMethodSet() || pairwise(was.EmbeddedTypes(), is.EmbeddedTypes(), c.same)) &&
			pairwise(was.Methods(), is.Methods(), func(a, b *types.Func) bool { return a.Name() == b.Name() && c.same(a.Type(), b.Type()) })
	case *types.Signature:
		is, ok := current.(*types.Signature)
		return ok && was.Variadic() == is.Variadic() &&
			pairwise(was.TypeParams().TypeParams(), is.TypeParams().TypeParams(), c.sameConstraint) &&
			pairwise(was.Params().Variables(), is.Params().Variables(), c.sameType) &&
			pairwise(was.Results().Variables(), is.Results().Variables(), c.sameType)
	}
	return types.Identical(old, current)
}

func (c *comparison) sameType(old, current *types.Var) bool {
	return c.same(old.Type(), current.Type())
}

func (c *comparison) sameConstraint(old, current *types.TypeParam) bool {
	return c.same(old.Constraint(), current.Constraint())
}

// succeeds reports whether current stands for old. The first type that is met in the place of one of ours becomes its successor.
func (c *comparison) succeeds(old, current *types.Named) bool {
	if pkg := old.Obj().Pkg(); pkg == nil || !strings.HasPrefix(pkg.Path(), c.old.module+"/") {
		return old == current
	}
	if c.successors[old.Obj()] == nil {
		c.successors[old.Obj()] = current
		c.unchecked = append(c.unchecked, old)
	}
	return c.successors[old.Obj()] == current && pairwise(old.TypeParams().TypeParams(), current.TypeParams().TypeParams(), c.sameConstraint)
}

func pairwise[T any](old, current iter.Seq[T], same func(a, b T) bool) bool {
	return slices.EqualFunc(slices.Collect(old), slices.Collect(current), same)
}
