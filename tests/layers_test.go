package tests

import (
	"go/build"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The layers of docs/architecture.md, from the program down to the arithmetic.
var layers = []string{"cmd", "envoyfront", "httpfront", "node", "limiter", "policy", "cluster", "rpc", "ring", "shard", "leaky"}

func TestImportsPointDown(t *testing.T) {
	for i, layer := range layers {
		err := filepath.WalkDir(filepath.Join("..", layer), func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() || d.Name() == "testdata" {
				return err
			}
			p, err := build.ImportDir(path, 0)
			if _, empty := err.(*build.NoGoError); empty {
				return nil
			}
			if err != nil {
				return err
			}
			for _, imported := range p.Imports {
				folder, ok := strings.CutPrefix(imported, "weir/")
				folder, _, _ = strings.Cut(folder, "/")
				if at := slices.Index(layers, folder); ok && at >= 0 && at < i {
					t.Errorf("%s imports %s, which is in a layer above it", path, imported)
				}
				if strings.HasSuffix(layer, "front") && folder == "node" {
					t.Errorf("%s imports %s; a front asks the limiter only", path, imported)
				}
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}
