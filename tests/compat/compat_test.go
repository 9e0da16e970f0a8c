package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// sources are the packages of a module m, by directory. Their package clauses and imports are left out.
type sources map[string]string

// only returns a module whose only package is p.
func only(text string) sources { return sources{"p": text} }

// with returns a module whose package p imports internal/a.
func with(p, a string) sources { return sources{"p": p, "internal/a": a} }

type example struct {
	name     string
	old, new sources
	want     string // the output
}

func TestCompatibleChangesPass(t *testing.T) {
	const (
		members = "struct{ X int; Next *T }; func (T) Get() T; func (*T) Set(T)"
		users   = "; func New() *T; var Zero T; type List []T"
	)
	run(t, []example{
		{name: "additions", old: only("type T struct{ X int }"), new: only("type T struct{ Y, X int }; func (T) M(); func F(); const C = 1")},
		{name: "unexported names", old: only("type T struct{ x int }; func (T) m(); func f()"), new: only("type T struct{}")},
		{name: "renamed parameters", old: only("func F(a int) (b any)"), new: only("func F(c int) interface{}")},
		{name: "type moves behind an alias", old: only("type T " + members + users), new: with("type T = a.T"+users, "type T "+members)},
		{name: "type returns from an alias", old: with("type T = a.T"+users, "type T "+members), new: only("type T " + members + users)},
		{name: "type moves and is renamed", old: only("type T int; const C T = 1"), new: with("type T = a.U; const C = a.C", "type U int; const C U = 1")},
		{
			name: "generic type moves",
			old:  only("type T[E any] struct{ X E }; func (T[E]) M(E); func F() T[int]"),
			new:  with("type T[E any] = a.T[E]; func F() T[int]", "type T[V any] struct{ X V }; func (T[V]) M(V)"),
		},
		{
			name: "internal package and hidden type are renamed",
			old:  with("func F() *a.Node; func G(*a.Node)", "type Node struct{ X int }; func (*Node) M() *Node"),
			new:  sources{"p": "func F() *b.Peer; func G(*b.Peer)", "internal/b": "type Peer struct{ X int }; func (*Peer) M() *Peer"},
		},
		{name: "unexported type becomes a hidden one", old: only("type t int; func F() t"), new: with("func F() a.T", "type T int")},
		{name: "internal names that no program reaches", old: with("func F()", "type T int; func G()"), new: only("func F()")},
		{name: "method moves to an embedded type", old: only("type T struct{}; func (T) M()"), new: only("type T struct{ e }; type e struct{}; func (e) M()")},
		{name: "promoted field becomes a direct one", old: only("type T struct{ e }; type e struct{ X int }"), new: only("type T struct{ X int }")},
		{name: "pointer receiver becomes a value", old: only("type T int; func (*T) M()"), new: only("type T int; func (T) M()")},
		{name: "function becomes a variable", old: only("func F(int)"), new: with("var F = a.F", "func F(int)")},
		{name: "sealed interface gains a method", old: only("type I interface{ m() }"), new: only("type I interface{ m(); N() }")},
		{name: "struct embeds itself", old: only("type T struct{ *T; X int }"), new: only("type T struct{ *T; X int }")},
		{name: "command changes", old: sources{"main": "func F()"}, new: sources{}},
	})
}

func TestChangedNamesAreReported(t *testing.T) {
	run(t, []example{
		{"package", sources{"p": "", "q": ""}, only(""), "m/q: package removed"},
		{"function", only("func F()"), only(""), "m/p.F: removed"},
		{"parameter", only("func F(int)"), only("func F(int64)"), "m/p.F: changed from func(int) to func(int64)"},
		{"result", only("func F()"), only("func F() error"), "m/p.F: changed from func() to func() error"},
		{"variadic", only("func F(...int)"), only("func F([]int)"), "m/p.F: changed from func(...int) to func([]int)"},
		{"constraint", only("func F[T any]() {}"), only("func F[T comparable]() {}"), "m/p.F: changed from func[T any]() to func[T comparable]()"},
		{"type parameter", only("type T[E any] []E"), only("type T[E comparable] []E"), "m/p.T: type parameters changed"},
		{"type argument", only("type T[E any] []E; var V T[int]"), only("type T[E any] []E; var V T[bool]"), "m/p.V: changed from m/p.T[int] to m/p.T[bool]"},
		{"variable", only("var V = 1"), only("const V = 1"), "m/p.V: changed from a variable to a constant"},
		{"variable with a function", only("var V func()"), only("func V()"), "m/p.V: changed from a variable to a function"},
		{"value", only("const C = 1"), only("const C = 2"), "m/p.C: value changed from 1 to 2"},
		{"type of a constant", only("const C = 1"), only("const C int = 1"), "m/p.C: changed from untyped int to int"},
		{"array", only("var V [1]int"), only("var V [2]int"), "m/p.V: changed from [1]int to [2]int"},
		{"channel", only("var V chan int"), only("var V <-chan int"), "m/p.V: changed from chan int to <-chan int"},
		{"key", only("var V map[int]int"), only("var V map[bool]int"), "m/p.V: changed from map[int]int to map[bool]int"},
		{"struct without a name", only("var V struct{}"), only("var V struct{ X int }"), "m/p.V: changed from struct{} to struct{X int}"},
		{"interface without a name", only("var V interface{ M() }"), only("var V interface{ N() }"), "m/p.V: changed from interface{M()} to interface{N()}"},
		{"type from outside", only("var V error"), only("type E interface{ error }; var V E"), "m/p.V: changed from error to m/p.E"},
	})
}

// Each change is reported wherever the type is declared.
func TestChangedMembersAreReported(t *testing.T) {
	const embedding = "type T struct{ e }; type e struct{ X int }"
	for _, c := range []struct{ name, old, new, want string }{
		{"field", "type T struct{ X, Y int }", "type T struct{ Y int }", ".X: removed"},
		{"type of a field", "type T struct{ X int }", "type T struct{ X bool }", ".X: changed from int to bool"},
		{"promoted field", embedding, "type T struct{ e }; type e struct{}", ".X: removed"},
		{"ambiguous field", embedding, "type T struct{ e; f }; type e struct{ X int }; type f e", ".X: removed"},
		{"field becomes promoted", "type T struct{ X int }", embedding, ".X: moved to an embedded struct, so literals cannot set it"},
		{"embedded pointer", embedding, "type T struct{ *e }; type e struct{ X int }", ".X: moved behind an embedded pointer"},
		{"method", "type T int; func (*T) M()", "type T int", ".M: removed"},
		{"promoted method", embedding + "; func (e) M()", embedding, ".M: removed"},
		{"signature", "type T int; func (T) M()", "type T int; func (T) M(int)", ".M: changed from func() to func(int)"},
		{"receiver", "type T int; func (T) M()", "type T int; func (*T) M()", ".M: now needs a pointer receiver"},
		{"comparable", "type T struct{}", "type T struct{ x []int }", ": no longer comparable"},
		{"underlying type", "type T int", "type T uint", ": changed from int to uint"},
		{"struct", "type T struct{}", "type T int", ": no longer a struct"},
		{"interface", "type T interface{}", "type T int", ": no longer an interface"},
		{"interface loses a method", "type T interface{ M() }", "type T interface{}", ".M: removed"},
		{"interface gains a method", "type T interface{}", "type T interface{ M() }", ".M: added to an interface that programs can implement"},
		{"interface becomes sealed", "type T interface{}", "type T interface{ m() }", ".m: added to an interface that programs can implement"},
	} {
		run(t, []example{
			{c.name, only(c.old), only(c.new), "m/p.T" + c.want},
			{c.name + " behind an alias", with("type T = a.T", c.old), with("type T = a.T", c.new), "m/p.T" + c.want},
			{c.name + " during a move", only(c.old), with("type T = a.T", c.new), "m/p.T" + c.want},
			{c.name + " of a hidden type", with("func F() a.T", c.old), with("func F() a.T", c.new), "m/internal/a.T" + c.want},
		})
	}
}

func TestChangedRelationsAreReported(t *testing.T) {
	const sealed = "type I interface{ m() }; type T int"
	run(t, []example{
		{"alias becomes a type", only("type A int; type B = A"), only("type A int; type B int"), "m/p.B: changed from m/p.A to m/p.B"},
		{"type becomes an alias", only("type A int; type B int"), only("type A int; type B = A"), "m/p.B: changed from m/p.B to m/p.A"},
		{"type becomes its underlying one", only("type A int"), only("type A = int"), "m/p.A: changed from m/p.A to int"},
		{
			"function takes the other type",
			only("type A int; type B int; func A1(B)"), only("type A int; type B int; func A1(A)"),
			"m/p.A1: changed from func(m/p.B) to func(m/p.A)",
		},
		{
			"hidden type is split",
			with("func F() a.T; func G(a.T)", "type T int"), with("func F() a.U; func G(a.T)", "type T int; type U int"),
			"m/p.G: func(m/internal/a.T) has a type that was split or merged",
		},
		{
			"hidden type behind another one",
			with("func F() a.T", "type T struct{ U U }; type U struct{ X int }"), with("func F() a.T", "type T struct{ U U }; type U struct{}"),
			"m/internal/a.U.X: removed",
		},
		{"sealed interface", only(sealed + "; func (*T) m()"), only(sealed), "m/p.T: no longer implements m/p.I"},
		{"type set", only("type C interface{ ~int }"), only("type C interface{ int }"), "m/p.C: changed from interface{~int} to interface{int}"},
	})
}

func TestNewFunctionsWithHiddenTypesAreReported(t *testing.T) {
	const (
		hidden = "type T int"
		leak   = ": new, with the internal type m/internal/a.T in its signature"
	)
	examples := []example{
		{"released", with("func F(a.T)", hidden), with("func F(a.T)", hidden), ""},
		{"further", with("func F(a.T)", hidden), with("func F(a.T); func G(a.T)", hidden), "m/p.G" + leak},
		{"exported alias", only(""), with("type T = a.T; func F(T, a.T)", hidden), ""},
		{"unexported alias", only(""), with("type t = a.T; func F(t)", hidden), "m/p.F" + leak},
		{"unexported function", only(""), with("func f(a.T)", hidden), ""},
		{"variable", only(""), with("var F func(a.T)", hidden), "m/p.F" + leak},
		{"method", only("type U int"), with("type U int; func (*U) M() a.T", hidden), "m/p.U.M" + leak},
		{"method of an alias", only("type U int"), with("type U = a.U", hidden+"; type U int; func (U) M() T"), "m/p.U.M" + leak},
	}
	for _, spelled := range []string{"*a.T", "[]a.T", "map[a.T]int", "chan a.T", "func() a.T", "List[a.T]", "struct{ X a.T }", "interface{ M(a.T) }"} {
		text := "type List[E any] []E; func F(" + spelled + ")"
		examples = append(examples, example{spelled, only(""), with(text, hidden), "m/p.F" + leak})
	}
	run(t, examples)
}

func TestOnlyLatestReleaseHoldsHiddenTypes(t *testing.T) {
	const p = "type T = a.T; func F() a.Hidden"
	old := with(p, "type T struct{ X int }; type Hidden struct{ X int }")
	new := with(p+"; func G() a.Hidden", "type T struct{}; type Hidden struct{}")
	expect(t, check(old.compile(t), new.compile(t), false), "m/p.T.X: removed")
}

func TestLoadSeesThroughAliases(t *testing.T) {
	old := with("type T = a.T; var V T", "type T struct{ X, Y int }")
	new := sources{"p": "type T = b.U; var V T", "internal/b": "type U struct{ Y int }"}
	expect(t, check(old.load(t), new.load(t), true), "m/p.T.X: removed")
}

func run(t *testing.T, examples []example) {
	for _, e := range examples {
		t.Run(e.name, func(t *testing.T) { expect(t, check(e.old.compile(t), e.new.compile(t), true), e.want) })
	}
}

func expect(t *testing.T, lines []string, want string) {
	t.Helper()
	if got := strings.Join(lines, "\n"); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

// file returns the whole source of a package.
func (s sources) file(dir string) string {
	text := "package " + path.Base(dir) + "\n"
	for other := range s {
		if strings.Contains(s[dir], path.Base(other)+".") {
			text += fmt.Sprintf("import %q\n", "m/"+other)
		}
	}
	return text + s[dir]
}

// packages is an importer of the packages that are compiled already.
type packages map[string]*types.Package

func (p packages) Import(path string) (*types.Package, error) { return p[path], nil }

// compile type-checks the module in memory. Its functions need no bodies.
func (s sources) compile(t *testing.T) *module {
	t.Helper()
	m := newModule("m")
	files := token.NewFileSet()
	compiled := packages{}
	config := types.Config{Importer: compiled, IgnoreFuncBodies: true}
	for _, dir := range sortedKeys(s) { // internal/ comes before p
		file, err := parser.ParseFile(files, dir, s.file(dir), 0)
		if err != nil {
			t.Fatal(err)
		}
		pkg, err := config.Check("m/"+dir, files, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		compiled[pkg.Path()] = pkg
		m.add(pkg)
	}
	return m
}

// load writes the module to a directory, and loads it from there.
func (s sources) load(t *testing.T) *module {
	t.Helper()
	root := t.TempDir()
	files := map[string]string{"go.mod": "module m\n\ngo 1.26\n"}
	for dir := range s {
		files[dir+"/source.go"] = s.file(dir)
	}
	for name, text := range files {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	return m
}
