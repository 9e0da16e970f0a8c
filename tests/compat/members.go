package main

import (
	"go/token"
	"go/types"
)

// field is a field that a program can select.
type field struct {
	*types.Var
	promoted bool // a composite literal cannot set it
	indirect bool // it is behind an embedded pointer, so the zero value lacks it
}

// fields returns the exported fields of t by name, including the promoted ones.
func fields(t types.Type) map[string]field {
	found := map[string]field{}
	for _, name := range fieldNames(t, map[*types.Struct]bool{}) {
		if !token.IsExported(name) {
			continue
		}
		obj, index, indirect := types.LookupFieldOrMethod(t, true, nil, name)
		if v, ok := obj.(*types.Var); ok { // else the name is ambiguous, or a method hides it
			found[name] = field{Var: v, promoted: len(index) > 1, indirect: indirect}
		}
	}
	return found
}

// fieldNames returns the names of the fields of t, and of all the structs that it embeds.
func fieldNames(t types.Type, seen map[*types.Struct]bool) (names []string) {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || seen[s] {
		return nil
	}
	seen[s] = true
	for f := range s.Fields() {
		names = append(names, f.Name())
		if f.Embedded() {
			names = append(names, fieldNames(f.Type(), seen)...)
		}
	}
	return names
}

// method is a method that a program can call.
type method struct {
	signature    types.Type
	needsPointer bool
}

// methods returns the exported methods of t and of a pointer to it by name, including the promoted ones.
func methods(t types.Type) map[string]method {
	found := map[string]method{}
	add := func(receiver types.Type, needsPointer bool) {
		for m := range types.NewMethodSet(receiver).Methods() {
			if m.Obj().Exported() {
				found[m.Obj().Name()] = method{m.Type(), needsPointer}
			}
		}
	}
	add(types.NewPointer(t), true)
	add(t, false)
	return found
}

// isSealed reports whether an unexported method keeps programs from implementing an interface.
func isSealed(t *types.Interface) bool {
	for m := range t.Methods() {
		if !m.Exported() {
			return true
		}
	}
	return false
}
