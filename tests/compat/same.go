package main

import (
	"go/types"
	"slices"
)

// same reports whether a type of the release and a current one are identical, if paired types count as one.
// It pairs the defined types that it meets for the first time.
func (c *comparison) same(old, new types.Type) bool {
	new = types.Unalias(new)
	switch old := types.Unalias(old).(type) {
	case *types.Basic:
		new, ok := new.(*types.Basic)
		return ok && old.Kind() == new.Kind()
	case *types.Pointer:
		new, ok := new.(*types.Pointer)
		return ok && c.same(old.Elem(), new.Elem())
	case *types.Slice:
		new, ok := new.(*types.Slice)
		return ok && c.same(old.Elem(), new.Elem())
	case *types.Array:
		new, ok := new.(*types.Array)
		return ok && old.Len() == new.Len() && c.same(old.Elem(), new.Elem())
	case *types.Chan:
		new, ok := new.(*types.Chan)
		return ok && old.Dir() == new.Dir() && c.same(old.Elem(), new.Elem())
	case *types.Map:
		new, ok := new.(*types.Map)
		return ok && c.same(old.Key(), new.Key()) && c.same(old.Elem(), new.Elem())
	case *types.Signature:
		new, ok := new.(*types.Signature)
		return ok && c.sameSignature(old, new)
	case *types.Struct:
		new, ok := new.(*types.Struct)
		return ok && c.sameStruct(old, new)
	case *types.Interface:
		new, ok := new.(*types.Interface)
		return ok && c.sameInterface(old, new)
	case *types.Union:
		new, ok := new.(*types.Union)
		return ok && slices.EqualFunc(slices.Collect(old.Terms()), slices.Collect(new.Terms()), c.sameTerm)
	case *types.TypeParam:
		new, ok := new.(*types.TypeParam)
		return ok && old.Index() == new.Index()
	case *types.Named:
		new, ok := new.(*types.Named)
		return ok && c.sameDeclaration(old.Origin(), new.Origin()) && c.sameTypes(typeArgs(old), typeArgs(new))
	}
	return false
}

func (c *comparison) sameTypes(old, new []types.Type) bool {
	return slices.EqualFunc(old, new, c.same)
}

// sameDeclaration reports whether two defined types are a pair, and makes them one if neither has a partner yet.
func (c *comparison) sameDeclaration(old, new *types.Named) bool {
	if !c.old.declares(old) || !c.new.declares(new) {
		return qualifiedName(old) == qualifiedName(new)
	}
	for _, p := range c.pairs {
		if p.old == old || p.new == new {
			return p == pair{old, new}
		}
	}
	c.pairs = append(c.pairs, pair{old, new})
	return true
}

func (c *comparison) sameSignature(old, new *types.Signature) bool {
	return old.Variadic() == new.Variadic() &&
		c.sameTypeParams(old.TypeParams(), new.TypeParams()) &&
		c.sameTypes(typesOf(old.Params()), typesOf(new.Params())) &&
		c.sameTypes(typesOf(old.Results()), typesOf(new.Results()))
}

func (c *comparison) sameTypeParams(old, new *types.TypeParamList) bool {
	return c.sameTypes(constraints(old), constraints(new))
}

// sameStruct compares structs without a name. Programs spell those out, so nothing in them may change.
func (c *comparison) sameStruct(old, new *types.Struct) bool {
	if old.NumFields() != new.NumFields() {
		return false
	}
	for i := range old.NumFields() {
		if old.Tag(i) != new.Tag(i) || !c.sameField(old.Field(i), new.Field(i)) {
			return false
		}
	}
	return true
}

func (c *comparison) sameField(old, new *types.Var) bool {
	return old.Name() == new.Name() && old.Embedded() == new.Embedded() && c.same(old.Type(), new.Type())
}

// sameInterface compares interfaces without a name.
func (c *comparison) sameInterface(old, new *types.Interface) bool {
	return c.sameTypeSet(old, new) && slices.EqualFunc(slices.Collect(old.Methods()), slices.Collect(new.Methods()), c.sameMethod)
}

func (c *comparison) sameMethod(old, new *types.Func) bool {
	return old.Name() == new.Name() && c.same(old.Type(), new.Type())
}

// sameTypeSet compares what two interfaces require beside methods, such as ~int or comparable.
func (c *comparison) sameTypeSet(old, new *types.Interface) bool {
	if old.IsMethodSet() && new.IsMethodSet() {
		return true
	}
	return c.sameTypes(slices.Collect(old.EmbeddedTypes()), slices.Collect(new.EmbeddedTypes()))
}

func (c *comparison) sameTerm(old, new *types.Term) bool {
	return old.Tilde() == new.Tilde() && c.same(old.Type(), new.Type())
}

// typeArgs returns the type arguments of t. For the declaration of a generic type, those are its parameters.
func typeArgs(t *types.Named) (list []types.Type) {
	if t != t.Origin() {
		return slices.Collect(t.TypeArgs().Types())
	}
	for p := range t.TypeParams().TypeParams() {
		list = append(list, p)
	}
	return list
}

func typesOf(tuple *types.Tuple) (list []types.Type) {
	for v := range tuple.Variables() {
		list = append(list, v.Type())
	}
	return list
}

func constraints(params *types.TypeParamList) (list []types.Type) {
	for p := range params.TypeParams() {
		list = append(list, p.Constraint())
	}
	return list
}
