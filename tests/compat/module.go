package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// module is the API of one version of a Go module.
type module struct {
	path     string
	packages []string                // the paths of those that programs can import
	names    map[string]types.Object // their exported names, such as "weir/limiter.Override"
}

func newModule(path string) *module {
	return &module{path: path, names: map[string]types.Object{}}
}

// add adds the exported names of a package, if programs can import it.
func (m *module) add(pkg *types.Package) {
	if pkg.Name() == "main" || isInternal(pkg) {
		return
	}
	m.packages = append(m.packages, pkg.Path())
	for _, name := range pkg.Scope().Names() {
		if token.IsExported(name) {
			m.names[pkg.Path()+"."+name] = pkg.Scope().Lookup(name)
		}
	}
}

// declares reports whether t belongs to the module, and not to a dependency or the language.
func (m *module) declares(t *types.Named) bool {
	pkg := t.Obj().Pkg()
	return pkg != nil && strings.HasPrefix(pkg.Path()+"/", m.path+"/")
}

// hides reports whether t is a hidden type: an internal one without an exported alias.
func (m *module) hides(t *types.Named) bool {
	return m.declares(t) && isInternal(t.Obj().Pkg()) && m.exportedName(t) == ""
}

// exportedName returns the first exported name that stands for t, or "" if programs cannot name it.
func (m *module) exportedName(t *types.Named) string {
	for _, name := range sortedKeys(m.names) {
		obj, isType := m.names[name].(*types.TypeName)
		if !isType {
			continue
		}
		if named, ok := types.Unalias(obj.Type()).(*types.Named); ok && named.Origin() == t.Origin() {
			return name
		}
	}
	return ""
}

// qualifiedName returns the package and name of the declaration of t.
func qualifiedName(t *types.Named) string {
	if pkg := t.Obj().Pkg(); pkg != nil {
		return pkg.Path() + "." + t.Obj().Name()
	}
	return t.Obj().Name()
}

func isInternal(pkg *types.Package) bool {
	return slices.Contains(strings.Split(pkg.Path(), "/"), "internal")
}

// listedPackage has the fields of go list that load needs.
type listedPackage struct {
	ImportPath string
	Export     string // the file with the compiler's export data
	DepOnly    bool
	Module     struct{ Path string }
}

// load compiles the module in a directory, and returns its API.
func load(dir string) (*module, error) {
	listed, err := listPackages(dir)
	if err != nil {
		return nil, fmt.Errorf("go list in %s: %w", dir, err)
	}
	exports := map[string]string{}
	for _, p := range listed {
		exports[p.ImportPath] = p.Export
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})

	own := slices.DeleteFunc(listed, func(p listedPackage) bool { return p.DepOnly || p.Export == "" })
	if len(own) == 0 {
		return nil, fmt.Errorf("%s has no packages", dir)
	}
	m := newModule(own[0].Module.Path)
	for _, p := range own {
		pkg, err := compiled.Import(p.ImportPath)
		if err != nil {
			return nil, err
		}
		m.add(pkg)
	}
	return m, nil
}

// listPackages returns the packages in a directory and their dependencies.
func listPackages(dir string) ([]listedPackage, error) {
	cmd := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Export,DepOnly,Module", "./...")
	cmd.Dir = dir
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	var listed []listedPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		listed = append(listed, p)
	}
	return listed, nil
}
