package snapshot_test

import (
	"errors"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/cluster/snapshot"
	"weir/leaky"
)

// A failed save returns the path and the reason, and leaves the directory unchanged.
func TestFailedSaveChangesNothing(t *testing.T) {
	for _, c := range []struct {
		name   string
		path   string // in the directory
		reason string
	}{
		{"no directory", "none/words", "no such file or directory"},
		{"no directory, no name", "none/", "no such file or directory"},
		{"below a file", "old/words", "not a directory"},
		{"a directory", "taken", "file exists"},
		{"a name too long", strings.Repeat("n", 256), "file name too long"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			old := words{{7, 8}: leaky.Word(t0 + 9)}
			save(t, filepath.Join(dir, "old"), old)
			if err := os.Mkdir(filepath.Join(dir, "taken"), 0o755); err != nil {
				t.Fatal(err)
			}
			path := dir + "/" + c.path
			n, err := saveWords(path, origin, saved, "", words{{1, 1}: leaky.Word(t0 + hour)}.all())
			if err == nil || n != 0 {
				t.Fatalf("saved %d words, %v", n, err)
			}
			if !strings.HasPrefix(err.Error(), "snapshot: save "+path+": ") || !strings.Contains(err.Error(), c.reason) {
				t.Errorf("%q does not contain %q", err, c.reason)
			}
			wantFiles(t, dir, "old", "taken")
			wantFiles(t, filepath.Join(dir, "taken"))
			if got, _ := mustLoad(t, filepath.Join(dir, "old"), saved); !maps.Equal(got, old) {
				t.Errorf("the old file holds %v, want %v", got, old)
			}
		})
	}
}

// A load during a save returns the old words.
func TestOldFileStaysUntilTheSaveIsDone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "words")
	old := words{{7, 8}: leaky.Word(t0 + 9)}
	save(t, path, old)
	_, err := saveWords(path, origin, saved, "", func(yield func(snapshot.Entry) bool) {
		for i := range uint64(10_000) { // fills several buffers
			if !yield(snapshot.Entry{Partition: 1, Fingerprint: i + 1, Word: leaky.Word(t0 + hour)}) {
				return
			}
		}
		if got, _ := mustLoad(t, path, saved); !maps.Equal(got, old) {
			t.Errorf("the file holds %v, want %v", got, old)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := mustLoad(t, path, saved); len(got) != 10_000 {
		t.Errorf("%d words, want 10000", len(got))
	}
}

func TestSaveReplacesSymlinkNotItsTarget(t *testing.T) {
	dir := t.TempDir()
	path, other := filepath.Join(dir, "words"), filepath.Join(dir, "other")
	if err := os.WriteFile(other, []byte("precious"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(other, path); err != nil {
		t.Fatal(err)
	}
	save(t, path, words{{7, 8}: leaky.Word(t0 + 9)})
	if got, err := os.ReadFile(other); err != nil || string(got) != "precious" {
		t.Errorf("the linked file holds %q, %v", got, err)
	}
	if got, _ := mustLoad(t, path, saved); len(got) != 1 {
		t.Errorf("%d words, want 1", len(got))
	}
}

func TestLoadReportsMissingFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "words")
	got, info, err := load(t, path, saved)
	if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), path) {
		t.Errorf("%v", err)
	}
	if errors.Is(err, snapshot.ErrDamaged) || len(got) != 0 || info != (snapshot.Info{}) {
		t.Errorf("%v, %+v, %v", got, info, err)
	}
}

// saveWords saves a snapshot without a trailer.
func saveWords(path string, origin snapshot.Origin, at snapshot.Clock, text string, entries iter.Seq[snapshot.Entry]) (int, error) {
	return snapshot.Save(path, origin, at, text, entries, func(func([]byte) bool) {})
}
