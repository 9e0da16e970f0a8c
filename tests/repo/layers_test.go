package repo

import (
	"go/build"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The layers of docs/architecture.md, from the binary down.
var layers = []string{
	"cmd", "cli", "proxy", "clients/go", "node", "envoyfront", "httpfront", "limiter", "policy", "cluster",
	"rpc", "ring", "shard", "leaky", "internal",
}

// layerOf returns the index of the layer of a package, or -1.
func layerOf(pkg string) int {
	at := -1
	for i, folder := range layers {
		if strings.HasPrefix(pkg+"/", folder+"/") && (at < 0 || len(folder) > len(layers[at])) {
			at = i
		}
	}
	return at
}

func TestImportsPointDown(t *testing.T) {
	for _, layer := range layers {
		err := filepath.WalkDir(filepath.Join("../..", layer), func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() {
				return err
			}
			pkg := strings.TrimPrefix(filepath.ToSlash(path), "../../")
			if d.Name() == "testdata" || layers[layerOf(pkg)] != layer {
				return fs.SkipDir
			}
			p, err := build.ImportDir(path, 0)
			if _, empty := err.(*build.NoGoError); empty {
				return nil
			}
			if err != nil {
				return err
			}
			for _, imported := range p.Imports {
				target, ok := strings.CutPrefix(imported, "weir/")
				if !ok {
					continue
				}
				if layerOf(target) < slices.Index(layers, layer) {
					t.Errorf("%s imports %s, which is in no layer below it", pkg, target)
				}
				if strings.HasSuffix(layer, "front") && target == "node" {
					t.Errorf("%s imports %s; a front asks the limiter only", pkg, target)
				}
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestGoClientImportsOnlyTheStandardLibrary(t *testing.T) {
	p, err := build.ImportDir("../../clients/go", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, imported := range p.Imports {
		if root, _, _ := strings.Cut(imported, "/"); root == "weir" || strings.Contains(root, ".") {
			t.Errorf("clients/go imports %s", imported)
		}
	}
}
