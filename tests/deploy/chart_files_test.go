package deploy

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// Flux leaves symbolic links out of a Git repository's artifact, and "cp -r" leaves them dangling.
func TestChartHasNoSymbolicLinks(t *testing.T) {
	err := filepath.WalkDir("helm", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type() == fs.ModeSymlink {
			t.Errorf("%s is a symbolic link", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestChartHasCurrentAlertsAndDashboard(t *testing.T) {
	for _, name := range []string{"alerts.yaml", "grafana.json"} {
		if !bytes.Equal(readFile(t, "helm/files/"+name), readFile(t, "../"+name)) {
			t.Errorf("the chart's copy differs; run: cp docs/%s docs/deploy/helm/files/", name)
		}
	}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
