package changelog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// read returns the frames that continue a snapshot.
func read(t *testing.T, path string, snapshot uint64) (frames string, size int64) {
	t.Helper()
	size, err := Read(path, snapshot, func(kind Kind, content []byte) error {
		frames += fmt.Sprintf("%d%s ", kind, content)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return frames, size
}

func expect(t *testing.T, what, path string, snapshot uint64, want string) {
	t.Helper()
	if got, _ := read(t, path, snapshot); got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestFramesBelongToTheirSnapshots(t *testing.T) {
	path := filepath.Join(t.TempDir(), "changes")
	expect(t, "no file", path, 7, "")
	w := NewWriter(path, 7, 0)
	must(t, w.Append(1, []byte("a")))
	position, err := w.Mark(8)
	must(t, err, w.Append(2, []byte("b")), w.Sync())
	expect(t, "the old snapshot", path, 7, "1a 2b ")
	expect(t, "the new one", path, 8, "2b ")
	expect(t, "another one", path, 9, "")
	must(t, w.Trim(position), w.Append(1, []byte("c")), w.Close())
	expect(t, "the old one after trimming", path, 7, "")
	expect(t, "the new one after trimming", path, 8, "2b 1c ")
}

func TestDamageCostsTheFrameAndNoEarlierOne(t *testing.T) {
	path := filepath.Join(t.TempDir(), "changes")
	w := NewWriter(path, 7, 0)
	must(t, w.Append(1, []byte("kept")))
	intact := int(w.Size())
	must(t, w.Append(1, []byte("torn and long")), w.Close())
	whole, err := os.ReadFile(path)
	must(t, err)
	for at := intact; at < len(whole); at++ {
		flipped := append([]byte(nil), whole...)
		flipped[at] ^= 0x80
		for _, file := range [][]byte{whole[:at], flipped, append(whole[:at:at], make([]byte, 64)...)} {
			must(t, os.WriteFile(path, file, 0o600))
			_, size := read(t, path, 7)
			w := NewWriter(path, 7, size)
			must(t, w.Append(1, []byte("next")), w.Close())
			expect(t, fmt.Sprint("damage at byte ", at), path, 7, "1kept 1next ")
		}
	}
}

func TestEveryFlippedBitBeforeTheLastSealIsAGap(t *testing.T) {
	path := filepath.Join(t.TempDir(), "changes")
	w := NewWriter(path, 7, 0)
	for _, content := range []string{"a", "b"} {
		must(t, w.Append(1, []byte(content)), w.Sync())
	}
	must(t, w.Close())
	whole, err := os.ReadFile(path)
	must(t, err)
	at := 0
	for _, frame := range []struct {
		size int
		want string // 0 is the gap
	}{{17, "0 1a 1b "}, {10, "0 1b "}, {9, "1a 0 1b "}, {10, "1a 0 "}, {9, "1a 1b "}} {
		for range frame.size {
			whole[at] ^= 1
			must(t, os.WriteFile(path, whole, 0o600))
			expect(t, fmt.Sprint("byte ", at), path, 7, frame.want)
			whole[at] ^= 1
			at++
		}
	}
	must(t, os.WriteFile(path, make([]byte, len(whole)), 0o600))
	expect(t, "only zeros", path, 7, "0 ")
}

func TestFramesAreWrittenAgainAfterAFailedSync(t *testing.T) {
	path := filepath.Join(t.TempDir(), "changes")
	w := NewWriter(path, 7, 0)
	must(t, w.Append(1, []byte("a")), w.Sync())
	position, err := w.Mark(8)
	must(t, err)
	for i, meanwhile := range []func() error{func() error { return nil }, func() error { return w.Trim(position) }} {
		safe := w.Size() - FrameOverhead
		w.fsync = func(f *os.File) error { // like Linux, it drops what it could not write
			w.fsync = (*os.File).Sync
			_, err := f.WriteAt(make([]byte, w.Size()-safe), safe)
			return errors.Join(err, syscall.EIO)
		}
		must(t, w.Append(1, []byte("b")))
		if err := w.Sync(); !errors.Is(err, syscall.EIO) {
			t.Errorf("got %v, want EIO", err)
		}
		must(t, meanwhile(), w.Sync())
		expect(t, "after another sync", path, 8, []string{"1b ", "1b 1b "}[i])
	}
	must(t, w.Close())
}

func FuzzRead(f *testing.F) {
	f.Add(appendFrame(appendMark(nil, 7), 1, []byte("a")))
	f.Fuzz(func(t *testing.T, file []byte) {
		path := filepath.Join(t.TempDir(), "changes")
		must(t, os.WriteFile(path, file, 0o600))
		frames, size := read(t, path, 7)
		w := NewWriter(path, 7, size)
		must(t, w.Append(1, []byte("next")), w.Close())
		if size == 0 {
			frames = "" // the file starts again
		}
		expect(t, "after another frame", path, 7, frames+"1next ")
	})
}

func TestLongWriteIsNotKeptInMemory(t *testing.T) {
	w := NewWriter(filepath.Join(t.TempDir(), "changes"), 1, 0)
	defer w.Close()
	syncs := 0
	w.fsync = func(*os.File) error {
		syncs++
		return nil
	}
	for range 9 {
		if err := w.Append(1, make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	if megabytes := len(w.tail) >> 20; syncs != 1 || megabytes != 1 {
		t.Errorf("%d syncs and %d MiB in memory, want 1 and 1", syncs, megabytes)
	}
}
