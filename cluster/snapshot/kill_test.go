package snapshot_test

import (
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/cluster/snapshot"
	"weir/leaky"
	"weir/tests/kit/effort"
)

// Environment variables of a process that saves until it is killed: the path, and whether
// it stops in the middle of a save.
const (
	endlessPath  = "WEIR_TEST_SAVE_ENDLESSLY"
	endlessHalts = "WEIR_TEST_HALT_IN_SAVE"
)

func TestMain(m *testing.M) {
	if path := os.Getenv(endlessPath); path != "" {
		if err := saveEndlessly(path, os.Getenv(endlessHalts) != ""); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// generation returns the words of the i-th save. They fill several buffers.
func generation(i uint32) words {
	w := words{}
	for f := range uint64(7_000) {
		w[key{i, f + 1}] = leaky.Word(t0 + hour + int64(i))
	}
	return w
}

// saveEndlessly saves generations 1 and 2 in turn. It writes a byte to its output in the
// middle of each save and after it. If halts is true, it stops in the middle of the second
// save, after it has written more than one buffer.
func saveEndlessly(path string, halts bool) error {
	generations := []words{generation(1), generation(2)}
	for i := 0; ; i++ {
		yielded := 0
		_, err := saveWords(path, origin, saved, "", func(yield func(snapshot.Entry) bool) {
			for entry := range generations[i%2].all() {
				if yielded++; yielded == 5_000 {
					fmt.Print("i")
					if halts && i == 1 {
						_, _ = io.Copy(io.Discard, os.Stdin) // blocks until the kill
						return
					}
				}
				if !yield(entry) {
					return
				}
			}
		})
		if err != nil {
			return err
		}
		fmt.Print("s")
	}
}

// A process that is killed while it saves leaves the old or the new file, and nothing that
// prevents the next save.
func TestKillDuringSaveLeavesCompleteFile(t *testing.T) {
	effort.Long(t)
	const kills = 12 // every moment, with and without halts
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "words")
	zero, one, two := generation(0), generation(1), generation(2)
	for i := range kills {
		save(t, path, zero)
		halts := i%3 == 0
		bytes := 1 + i%4 // in the first save, after it, in the second one, after it
		env := []string{endlessPath + "=" + path}
		if halts {
			bytes = 3
			env = append(env, endlessHalts+"=1")
		}
		killAfter(t, self, env, bytes)
		got, info, err := load(t, path, saved)
		switch {
		case err != nil:
			t.Fatalf("kill %d: %v", i, err)
		case halts && !maps.Equal(got, one):
			t.Fatalf("kill %d in the second save: the file has %d words, not those of the first save", i, info.Words)
		case bytes > 1 && maps.Equal(got, zero):
			t.Fatalf("kill %d after a save: the save is lost", i)
		case !maps.Equal(got, zero) && !maps.Equal(got, one) && !maps.Equal(got, two):
			t.Fatalf("kill %d: the %d words are from no generation", i, info.Words)
		}
		if halts {
			wantFiles(t, dir, "words", "words.tmp")
		}
	}
}

// killAfter starts the program and kills it after it has written that many bytes.
func killAfter(t *testing.T, program string, env []string, bytes int) {
	t.Helper()
	child := exec.Command(program)
	child.Env = append(os.Environ(), env...)
	var complaints strings.Builder
	child.Stderr = &complaints
	input, err := child.StdinPipe() // keep it open: a child that halts reads to its end
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	output, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	_, err = io.ReadFull(output, make([]byte, bytes))
	if killed := child.Process.Kill(); err != nil || killed != nil {
		t.Errorf("read: %v, kill: %v", err, killed)
	}
	_ = child.Wait() // it returns an error because of the kill
	if complaints.Len() > 0 {
		t.Fatal(complaints.String())
	}
}
