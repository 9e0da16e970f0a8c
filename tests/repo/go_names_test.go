package repo

import (
	"cmp"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const goNamesFile = "../testdata/go-names.txt"

// The list has every exported name of these packages.
var clientPackages = []string{"weir/clients/go", "weir/clients/go/weirgrpc", "weir/clients/go/weirtest"}

// To promise another name of the server, add a line with only that name to the list, and run this test with -rewrite.
func TestPromisedGoNamesAreAsRecorded(t *testing.T) {
	effort.Long(t)
	header, recorded := readGoNames(t)
	names := slices.Collect(maps.Keys(recorded))
	code := loadGoCode(t)
	for _, path := range clientPackages {
		names = append(names, code.namesIn(path)...)
	}
	names = append(names, code.membersOf("weir/node.Config")...)
	slices.Sort(names)
	names = slices.Compact(names)
	actual := code.describeAll(names)

	if *rewrite {
		var list strings.Builder
		for _, name := range slices.Sorted(maps.Keys(actual)) {
			fmt.Fprintln(&list, name, actual[name])
		}
		putFile(t, goNamesFile, header+list.String())
		return
	}
	const remedy = "Programs rely on it, so restore it. If the break is intended, say in docs/releases.md what they must do, " +
		"and run this test with -rewrite"
	for _, name := range names {
		got, exists := actual[name]
		want := recorded[name]
		switch {
		case !exists:
			t.Errorf("%s is gone. %s", name, remedy)
		case want == "":
			t.Errorf("%s is new. Unexport it, or promise it: run this test with -rewrite", name)
		case got != want:
			t.Errorf("%s has changed:\n got %s\nwant %s\n%s", name, got, want, remedy)
		}
	}
}

func TestPageOnEmbeddingHasThePromisedMethodsOfTheLimiter(t *testing.T) {
	shown := []string{"Check", "Decide", "Operate"} // the table has the others
	for _, cell := range regexp.MustCompile("(?m)^\\| `[^|]+").FindAllString(nodetest.ReadFile(t, docs+"embedding.md"), -1) {
		shown = append(shown, regexp.MustCompile(`\w+`).FindAllString(cell, -1)...)
	}
	slices.Sort(shown)

	var promised []string
	method := regexp.MustCompile(`(?m)^weir/limiter\.Limiter\.(\w+) `)
	for _, m := range method.FindAllStringSubmatch(nodetest.ReadFile(t, goNamesFile), -1) {
		promised = append(promised, m[1])
	}
	if !slices.Equal(shown, promised) {
		t.Errorf("docs/embedding.md and %s must have the same methods:\npage %v\nlist %v", goNamesFile, shown, promised)
	}
}

// readGoNames returns the comment of the list, and the description of each name.
func readGoNames(t *testing.T) (header string, recorded map[string]string) {
	recorded = map[string]string{}
	for line := range strings.Lines(nodetest.ReadFile(t, goNamesFile)) {
		name, description, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name == "#" {
			header += line
		} else if name != "" {
			recorded[name] = description
		}
	}
	return header, recorded
}

// goCode has the types of weir's packages, as the compiler sees them.
type goCode struct {
	packages  map[string]*types.Package  // by import path
	typeNames map[*types.TypeName]string // of the promised types, as a program writes them
}

func loadGoCode(t *testing.T) *goCode {
	const format = "{{if and .Module .Module.Main}}{{.ImportPath}}\t{{.Dir}}\t{{.Export}}{{end}}"
	list := exec.Command("go", "list", "-deps", "-export", "-f", format, "weir/node")
	list.Args = append(list.Args, clientPackages...)
	var problems strings.Builder
	list.Stderr = &problems
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v: %s", err, &problems)
	}

	exports := map[string]string{}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	code := &goCode{packages: map[string]*types.Package{}, typeNames: map[*types.TypeName]string{}}
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		path, dir := fields[0], fields[1]
		exports[path] = fields[2]
		if code.packages[path], err = compiled.Import(path); err != nil {
			t.Fatal(err)
		}
		// "go test" reuses a result unless something has changed that the test itself has read.
		if _, err := os.ReadDir(dir); err != nil {
			t.Fatal(err)
		}
	}
	return code
}

// find returns what a name of the list stands for, or nil.
func (c *goCode) find(name string) types.Object {
	parts := strings.Split(name, ".")
	pkg := c.packages[parts[0]]
	if pkg == nil || len(parts) < 2 {
		return nil
	}
	found := pkg.Scope().Lookup(parts[1])
	for _, member := range parts[2:] {
		if found == nil {
			return nil
		}
		owner := found.Type()
		if f, ok := owner.(*types.Signature); ok && f.Results().Len() > 0 {
			owner = f.Results().At(0).Type()
		}
		found, _, _ = types.LookupFieldOrMethod(owner, true, nil, member)
	}
	return found
}

// namesIn returns the exported names of a package, with their fields and methods.
func (c *goCode) namesIn(path string) (names []string) {
	for _, name := range c.packages[path].Scope().Names() {
		if token.IsExported(name) {
			names = append(names, path+"."+name)
			names = append(names, c.membersOf(path+"."+name)...)
		}
	}
	return names
}

// membersOf returns the exported fields and methods of a name, if it is that of a type.
func (c *goCode) membersOf(name string) (names []string) {
	owner, ok := c.find(name).(*types.TypeName)
	if !ok {
		return nil
	}
	members := fieldsOf(owner.Type())
	for method := range types.NewMethodSet(types.NewPointer(owner.Type())).Methods() {
		if method.Obj().Pkg() == owner.Pkg() { // a new release of Go may add methods to an embedded time.Duration
			members = append(members, method.Obj().Name())
		}
	}
	for _, member := range members {
		if token.IsExported(member) {
			names = append(names, name+"."+member)
		}
	}
	return names
}

// fieldsOf returns the fields of a struct, and those of the structs that it embeds.
func fieldsOf(t types.Type) (names []string) {
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			names = append(names, field.Name())
			if field.Embedded() {
				names = append(names, fieldsOf(field.Type())...)
			}
		}
	}
	return names
}

// describeAll returns the descriptions of those names that exist.
func (c *goCode) describeAll(names []string) map[string]string {
	for _, name := range names {
		if declared, ok := c.find(name).(*types.TypeName); ok {
			if named, ok := types.Unalias(declared.Type()).(*types.Named); ok {
				c.typeNames[named.Obj()] = declared.Pkg().Name() + "." + declared.Name()
			}
		}
	}
	descriptions := map[string]string{}
	for _, name := range names {
		if found := c.find(name); found != nil {
			descriptions[name] = c.describe(found)
		}
	}
	return descriptions
}

func (c *goCode) describe(found types.Object) string {
	switch o := found.(type) {
	case *types.TypeName:
		return "type " + c.spell(o.Type().Underlying())
	case *types.Const:
		return "const " + c.spell(o.Type()) + " = " + o.Val().ExactString()
	case *types.Func:
		receiver := o.Signature().Recv()
		if receiver == nil {
			return c.spell(o.Type())
		}
		if _, ok := receiver.Type().(*types.Pointer); ok {
			return "pointer method " + c.spell(o.Type())
		}
		return "method " + c.spell(o.Type())
	case *types.Var:
		if o.IsField() {
			return "field " + c.spell(o.Type())
		}
	}
	return "var " + c.spell(found.Type())
}

// spell writes a type without what may change: the names of parameters, and the package behind an alias.
func (c *goCode) spell(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return c.spellNamed(t)
	case *types.Signature:
		return c.spellFunc(t)
	case *types.Pointer:
		return "*" + c.spell(t.Elem())
	case *types.Slice:
		return "[]" + c.spell(t.Elem())
	case *types.Map:
		return "map[" + c.spell(t.Key()) + "]" + c.spell(t.Elem())
	case *types.Struct:
		return "struct" // its fields have lines of their own
	default:
		return types.TypeString(t, (*types.Package).Name)
	}
}

func (c *goCode) spellNamed(t *types.Named) string {
	name := t.Obj().Name()
	if pkg := t.Obj().Pkg(); pkg != nil {
		name = pkg.Path() + "." + name
	}
	if strings.HasPrefix(name, "weir/") {
		name = cmp.Or(c.typeNames[t.Obj()], "_")
	}
	var arguments []string
	for argument := range t.TypeArgs().Types() {
		arguments = append(arguments, c.spell(argument))
	}
	if len(arguments) > 0 {
		name += "[" + strings.Join(arguments, ", ") + "]"
	}
	return name
}

func (c *goCode) spellFunc(f *types.Signature) string {
	var params, results []string
	for param := range f.Params().Variables() {
		params = append(params, c.spell(param.Type()))
	}
	if last := len(params) - 1; f.Variadic() {
		params[last] = "..." + strings.TrimPrefix(params[last], "[]")
	}
	for result := range f.Results().Variables() {
		results = append(results, c.spell(result.Type()))
	}
	returns := strings.Join(results, ", ")
	if len(results) > 1 {
		returns = "(" + returns + ")"
	}
	return strings.TrimSpace("func(" + strings.Join(params, ", ") + ") " + returns)
}

// Go hides packages below internal/. Any other package of the server must say itself what it promises.
func TestServerPackagesSayWhatTheyPromise(t *testing.T) {
	list, err := exec.Command("go", "list", "-f", `{{if ne .Name "main"}}{{.ImportPath}}{{end}}`, "weir/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	_, recorded := readGoNames(t)
	names := slices.Collect(maps.Keys(recorded))
	exempt := regexp.MustCompile(`/internal/|^weir/(clients|examples|tests)/`)
	for _, path := range slices.DeleteFunc(strings.Fields(string(list)), exempt.MatchString) {
		want := "// Other programs may not rely on this package"
		if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, path+".") }) {
			want = "// Other programs may rely only on the names that tests/testdata/go-names.txt lists."
		}
		files, _ := filepath.Glob(filepath.Join("../..", strings.TrimPrefix(path, "weir/"), "*.go"))
		if !slices.ContainsFunc(files, func(file string) bool { return strings.Contains(nodetest.ReadFile(t, file), want) }) {
			t.Errorf("the comment of %s lacks the line %q", path, want)
		}
	}
}
