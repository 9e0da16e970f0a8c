package cli

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/tests/kit/effort"
)

// pipeToStdin makes standard input a pipe with the text. The result says whether the command took all of it.
func pipeToStdin(t *testing.T, text string) (tookAll func() bool) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	stdin := os.Stdin
	os.Stdin = r
	written := make(chan error)
	go func() {
		_, err := io.WriteString(w, text)
		w.Close()
		written <- err
	}()
	return func() bool {
		os.Stdin = stdin
		r.Close()
		return <-written == nil
	}
}

func TestRestoreReadsAPipeWithOrWithoutATemporaryDirectory(t *testing.T) {
	effort.Long(t)
	var causes []string
	for i := range 300_000 { // for some megabytes that never repeat
		causes = append(causes, fmt.Sprint(i))
	}
	whole, temporary := emptyBackup(t, causes...), t.TempDir()
	for _, directory := range []string{temporary, filepath.Join(temporary, "missing")} {
		t.Setenv("TMPDIR", directory)
		uploads := make(chan [sha256.Size]byte, 2)
		node := fakeNode(t, func(request string) (int, string) {
			uploads <- sha256.Sum256([]byte(request))
			return http.StatusOK, `{"id":"ID"}`
		})
		tookAll := pipeToStdin(t, whole)
		status, _, stderr := command("restore", "-", "--admin", node)
		same(t, "took all", fmt.Sprint(tookAll()), "true")
		same(t, "result", fmt.Sprint(status, varying.ReplaceAllString(stderr, "")), "0")
		same(t, "uploads", fmt.Sprint(len(uploads)), "2")
		for range len(uploads) {
			same(t, "upload", fmt.Sprint(<-uploads), fmt.Sprint(sha256.Sum256([]byte(whole))))
		}
		left, _ := os.ReadDir(temporary)
		same(t, "files left", fmt.Sprint(left), "[]")
	}
}

// In a pod, the command has no temporary directory, and shares the node's memory.
func TestRestoreStopsReadingAPipeAtTheFirstDamage(t *testing.T) {
	gone, temporary, whole := refusingAddress(t), t.TempDir(), emptyBackup(t)
	for _, directory := range []string{temporary, filepath.Join(temporary, "missing")} {
		t.Setenv("TMPDIR", directory)
		for start, cause := range map[string]string{
			"":    "this is not a file of weir backup",
			whole: "the backup is damaged: it goes on after its end",
		} {
			tookAll := pipeToStdin(t, start+strings.Repeat("x", 4<<20))
			want := "weir: -: " + cause + "; nothing has changed. Restore an intact copy, or else an earlier backup\n"
			expect(t, exitUsage, "", want, "restore", "-", "--admin", gone)
			same(t, "took all", fmt.Sprint(tookAll()), "false")
			left, _ := os.ReadDir(temporary)
			same(t, "files left", fmt.Sprint(left), "[]")
		}
	}
}
