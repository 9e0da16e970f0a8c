package snapshot_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/cluster/snapshot"
	"weir/leaky"
)

const (
	smallText = "a text"
	wordsAt   = 48 + len(smallText) // offset of the first word
)

// small returns a snapshot with a text and three words.
func small(t testing.TB) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "small")
	if _, err := saveWords(path, origin, saved, smallText, words{
		{0, 1}:     leaky.Word(t0 + 1),
		{1020, 2}:  leaky.Word(t0 + hour + 5),
		{17, 1e15}: leaky.Word(t0 + int64(leaky.MaxWindow)),
	}.all()); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if len(b) != wordsAt+3*20+32 {
		t.Fatalf("%d bytes, want 146", len(b))
	}
	return b
}

// wantRefused loads b from a file. The error must contain the path and the reason.
func wantRefused(t *testing.T, path string, b []byte, m snapshot.Origin, reason string) {
	t.Helper()
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	info, err := snapshot.Load(path, m, saved, func(snapshot.Entry) {})
	if err == nil || info != (snapshot.Info{}) {
		t.Fatalf("%+v, %v, want an error", info, err)
	}
	if !strings.HasPrefix(err.Error(), "snapshot: load "+path+": ") || !strings.Contains(err.Error(), reason) {
		t.Fatalf("%q does not contain %q", err, reason)
	}
}

func TestRefusesTruncatedFile(t *testing.T) {
	whole, path := small(t), filepath.Join(t.TempDir(), "words")
	for n := range len(whole) {
		wantRefused(t, path, whole[:n], origin, "")
	}
}

func TestRefusesFlippedBit(t *testing.T) {
	whole, path := small(t), filepath.Join(t.TempDir(), "words")
	for i := range whole {
		b := append([]byte(nil), whole...)
		b[i] ^= 1 << (i % 8)
		wantRefused(t, path, b, origin, "")
	}
}

func TestRefusesTrailingBytes(t *testing.T) {
	whole, path := small(t), filepath.Join(t.TempDir(), "words")
	for _, more := range [][]byte{{0}, whole[wordsAt : wordsAt+20], whole[len(whole)-32:], whole} {
		wantRefused(t, path, append(whole[:len(whole):len(whole)], more...), origin, "")
	}
}

func TestRefusesOtherFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "words")
	wantRefused(t, path, nil, origin, "damaged snapshot: 0 bytes")
	wantRefused(t, path, []byte("weirsnap"), origin, "damaged snapshot: 8 bytes")
	wantRefused(t, path, make([]byte, 1000), origin, "damaged snapshot: the file has another format")
	if _, err := snapshot.Load(filepath.Dir(path), origin, saved, nil); err == nil {
		t.Error("Load accepts a directory")
	}
}

func TestRefusesForeignSnapshot(t *testing.T) {
	whole, path := small(t), filepath.Join(t.TempDir(), "words")
	later := append([]byte(nil), whole...)
	later[11] = 9
	wantRefused(t, path, later, origin, "the file has version 9, this node reads version ")
	key, format, partitions := origin, origin, origin
	key.HashKey, format.Format, partitions.Partitions = 9, 2, 1022
	wantRefused(t, path, whole, key, "another hash key")
	wantRefused(t, path, whole, format, "it has 1021 partitions of ring format 1, this node has 1021 of format 2")
	wantRefused(t, path, whole, partitions, "it has 1021 partitions of ring format 1, this node has 1022 of format 1")
}
