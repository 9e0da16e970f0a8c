package main

import (
	"fmt"
	"go/types"
	"slices"
)

// newLeaks returns the exported functions and methods that the release lacks, and that have a hidden type in their
// signature. Programs cannot name such a type, yet its fields and methods could never change again.
func newLeaks(release, current *module) (leaks []string) {
	released := release.functions()
	functions := current.functions()
	for _, name := range sortedKeys(functions) {
		if released[name] != nil {
			continue
		}
		if t := current.hiddenType(functions[name]); t != nil {
			leaks = append(leaks, fmt.Sprintf("%s: new, with the internal type %s in its signature", name, qualifiedName(t)))
		}
	}
	return leaks
}

// functions returns the signatures of the exported functions, and of the methods of exported types and aliases.
// A variable that holds a function counts as one.
func (m *module) functions() map[string]types.Type {
	found := map[string]types.Type{}
	for name, obj := range m.names {
		if signature, ok := obj.Type().Underlying().(*types.Signature); ok {
			found[name] = signature
		}
		if _, isType := obj.(*types.TypeName); !isType {
			continue
		}
		for key, method := range methods(obj.Type()) {
			found[name+"."+key] = method.signature
		}
	}
	return found
}

// hiddenType returns the first hidden type that t is spelled with, or nil.
func (m *module) hiddenType(t types.Type) *types.Named {
	t = types.Unalias(t)
	if named, ok := t.(*types.Named); ok && m.hides(named) {
		return named
	}
	for _, part := range parts(t) {
		if found := m.hiddenType(part); found != nil {
			return found
		}
	}
	return nil
}

// parts returns the types that t is spelled with. It does not look into the declaration of a defined type.
func parts(t types.Type) (list []types.Type) {
	switch t := t.(type) {
	case *types.Named:
		return typeArgs(t)
	case *types.Map:
		return []types.Type{t.Key(), t.Elem()}
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		return []types.Type{t.Elem()}
	case *types.Signature:
		return slices.Concat(constraints(t.TypeParams()), typesOf(t.Params()), typesOf(t.Results()))
	case *types.Struct:
		for f := range t.Fields() {
			list = append(list, f.Type())
		}
	case *types.Interface:
		for m := range t.Methods() {
			list = append(list, m.Type())
		}
	}
	return list
}
