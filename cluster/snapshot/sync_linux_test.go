package snapshot

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

// redirect makes this process' descriptor of a file lead to /dev/null, which accepts writes but cannot be synced.
func redirect(t *testing.T, path string) {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	file, _ := os.Stat(path)
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		if open, _ := os.Stat(link); os.SameFile(open, file) {
			fd, _ := strconv.Atoi(filepath.Base(link))
			if err := syscall.Dup3(int(null.Fd()), fd, syscall.O_CLOEXEC); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestSnapshotReplacesNothingBeforeItIsSynced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "snapshot")
	if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Save(path, Origin{}, Clock{}, "", func(func(Entry) bool) { redirect(t, path+".tmp") }, func(func([]byte) bool) {})
	if kept, _ := os.ReadFile(path); !errors.Is(err, syscall.EINVAL) || string(kept) != "old" {
		t.Errorf("the error is %v, and the file has %q", err, kept)
	}
}
