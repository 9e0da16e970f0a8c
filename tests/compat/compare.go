package main

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"
)

// comparison finds the changes between two versions of a module.
//
// It does not identify the module's defined types by their names. It pairs an old type with the new one that it first
// meets in the same place, such as behind an exported name or in the result of a function. From then on, each of the
// two matches only the other. So equal types stay equal, and distinct ones distinct.
type comparison struct {
	old, new   *module
	withHidden bool // whether to compare the fields and methods of hidden types

	pairs   []pair
	changes []string
}

// pair is a defined type of the release, and its successor.
type pair struct{ old, new *types.Named }

// breakingChanges returns the changes that can break a program that was written for the release.
func (c *comparison) breakingChanges() []string {
	for _, path := range c.old.packages {
		if !slices.Contains(c.new.packages, path) {
			c.report(path, "package removed")
		}
	}
	// The names of types come first, so that they determine the pairs.
	var others []string
	for _, name := range sortedKeys(c.old.names) {
		if _, isType := c.old.names[name].(*types.TypeName); isType {
			c.compareName(name)
		} else {
			others = append(others, name)
		}
	}
	for _, name := range others {
		c.compareName(name)
	}
	for i := 0; i < len(c.pairs); i++ { // each can add further pairs
		c.comparePair(c.pairs[i])
	}
	for _, p := range c.pairs {
		c.compareImplementations(p)
	}
	slices.Sort(c.changes)
	return c.changes
}

func (c *comparison) report(name, format string, args ...any) {
	c.changes = append(c.changes, name+": "+fmt.Sprintf(format, args...))
}

// compareName compares an exported name of a package.
func (c *comparison) compareName(name string) {
	old := c.old.names[name]
	new := c.new.names[name]
	if new == nil {
		c.report(name, "removed")
		return
	}
	if !canReplace(old, new) {
		c.report(name, "changed from a %s to a %s", kindOf(old), kindOf(new))
		return
	}
	c.compareTypes(name, old.Type(), new.Type())
	switch old := old.(type) {
	case *types.Const:
		if value := new.(*types.Const).Val(); !sameValue(old.Val(), value) {
			c.report(name, "value changed from %s to %s", old.Val().ExactString(), value.ExactString())
		}
	case *types.TypeName:
		if !c.sameTypeParams(typeParams(old.Type()), typeParams(new.Type())) {
			c.report(name, "type parameters changed")
		}
	}
}

func canReplace(old, new types.Object) bool {
	if kindOf(old) == "function" && kindOf(new) == "variable" {
		return true
	}
	return kindOf(old) == kindOf(new)
}

func kindOf(obj types.Object) string {
	switch obj.(type) {
	case *types.Const:
		return "constant"
	case *types.Var:
		return "variable"
	case *types.Func:
		return "function"
	}
	return "type"
}

func sameValue(old, new constant.Value) bool {
	return old.Kind() == new.Kind() && constant.Compare(old, token.EQL, new)
}

// typeParams returns the parameters of a generic type or alias, or nil.
func typeParams(t types.Type) *types.TypeParamList {
	if generic, ok := t.(interface{ TypeParams() *types.TypeParamList }); ok {
		return generic.TypeParams()
	}
	return nil
}

func (c *comparison) compareTypes(name string, old, new types.Type) {
	if c.same(old, new) {
		return
	}
	from := types.Unalias(old).String()
	to := types.Unalias(new).String()
	if from == to {
		c.report(name, "%s has a type that was split or merged", from)
		return
	}
	c.report(name, "changed from %s to %s", from, to)
}

// comparePair compares all that a program can do with a defined type.
func (c *comparison) comparePair(p pair) {
	if c.old.hides(p.old) && !c.withHidden {
		return
	}
	name := c.nameOf(p.old)
	switch old := p.old.Underlying().(type) {
	case *types.Struct:
		if _, ok := p.new.Underlying().(*types.Struct); !ok {
			c.report(name, "no longer a struct")
			return
		}
		c.compareFields(name, p)
	case *types.Interface:
		new, ok := p.new.Underlying().(*types.Interface)
		if !ok {
			c.report(name, "no longer an interface")
			return
		}
		c.compareRequirements(name, old, new)
	default:
		c.compareTypes(name, old, p.new.Underlying())
	}
	c.compareMethods(name, p)
	if types.Comparable(p.old) && !types.Comparable(p.new) {
		c.report(name, "no longer comparable")
	}
}

// nameOf returns the name by which programs know a type of the release. If there is none, it returns that of
// the declaration.
func (c *comparison) nameOf(t *types.Named) string {
	declared := qualifiedName(t)
	if c.old.names[declared] != nil {
		return declared
	}
	if alias := c.old.exportedName(t); alias != "" {
		return alias
	}
	return declared
}

func (c *comparison) compareFields(typeName string, p pair) {
	oldFields := fields(p.old)
	newFields := fields(p.new)
	for _, key := range sortedKeys(oldFields) {
		name := typeName + "." + key
		old := oldFields[key]
		new, ok := newFields[key]
		if !ok {
			c.report(name, "removed")
			continue
		}
		c.compareTypes(name, old.Type(), new.Type())
		switch {
		case new.promoted && !old.promoted:
			c.report(name, "moved to an embedded struct, so literals cannot set it")
		case new.indirect && !old.indirect:
			c.report(name, "moved behind an embedded pointer")
		}
	}
}

func (c *comparison) compareMethods(typeName string, p pair) {
	oldMethods := methods(p.old)
	newMethods := methods(p.new)
	for _, key := range sortedKeys(oldMethods) {
		name := typeName + "." + key
		old := oldMethods[key]
		new, ok := newMethods[key]
		if !ok {
			c.report(name, "removed")
			continue
		}
		c.compareTypes(name, old.signature, new.signature)
		if new.needsPointer && !old.needsPointer {
			c.report(name, "now needs a pointer receiver")
		}
	}
}

// compareRequirements reports what an interface newly requires of a program's own types.
func (c *comparison) compareRequirements(name string, old, new *types.Interface) {
	if !c.sameTypeSet(old, new) {
		c.report(name, "changed from %s to %s", old, new)
	}
	if isSealed(old) {
		return
	}
	known := methods(old)
	for m := range new.Methods() {
		if _, ok := known[m.Name()]; !ok {
			c.report(name+"."+m.Name(), "added to an interface that programs can implement")
		}
	}
}

// compareImplementations reports the types that no longer implement a sealed interface. For other interfaces,
// the comparison of the exported methods finds them.
func (c *comparison) compareImplementations(p pair) {
	old, ok := p.old.Underlying().(*types.Interface)
	if !ok || !isSealed(old) {
		return
	}
	new, ok := p.new.Underlying().(*types.Interface)
	if !ok {
		return
	}
	for _, t := range c.pairs {
		valueLost := types.Implements(t.old, old) && !types.Implements(t.new, new)
		pointerLost := types.Implements(types.NewPointer(t.old), old) && !types.Implements(types.NewPointer(t.new), new)
		if valueLost || pointerLost {
			c.report(c.nameOf(t.old), "no longer implements %s", c.nameOf(p.old))
		}
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
