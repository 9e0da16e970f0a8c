package systemtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/gofrs/flock"

	"weir/internal/releases"
)

// BuildLatestRelease returns the commit of the latest release, a directory with its source, and its binary.
func BuildLatestRelease(t *testing.T) (commit, dir, binary string) {
	commit = releases.Commits[len(releases.Commits)-1]
	if err := exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		t.Skipf("needs the git history with commit %s: %v", commit, err) // .ci/compat fails without it
	}
	dir = t.TempDir()
	OutputIn(t, "../..", "git", "-c", "core.autocrlf=false", "archive", "-o", dir+"/source.tar", commit)
	OutputIn(t, dir, "tar", "-xf", "source.tar")
	return commit, dir, cachedBinary(t, dir, commit)
}

// cachedBinary builds the source of a commit once for each version of Go. Go's own cache would link it each time.
func cachedBinary(t *testing.T, source, commit string) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = source
	}
	binary := filepath.Join(cache, "weir-test", runtime.Version(), commit, "weir")
	if err := os.MkdirAll(filepath.Dir(binary), 0o755); err != nil {
		t.Fatal(err)
	}
	lock := flock.New(binary + ".lock") // tests of several packages need it
	if err := lock.Lock(); err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	partial := fmt.Sprint(binary, ".", os.Getpid())
	OutputIn(t, source, "scripts/build", partial, commit)
	if err := os.Rename(partial, binary); err != nil {
		t.Fatal(err)
	}
	return binary
}

// BuildJavaScript returns a directory with the compiled client of a source tree.
func BuildJavaScript(t *testing.T, source string) string {
	NeedsJavaScript(t)
	dir, tools := t.TempDir(), Absolute(t, "../../clients/js/node_modules")
	if err := os.Symlink(tools, dir+"/node_modules"); err != nil {
		t.Fatal(err)
	}
	OutputIn(t, source+"/clients/js", "cp", "-r", "src", "package.json", "tsconfig.json", dir)
	OutputIn(t, dir, tools+"/.bin/tsc", "--noCheck")
	return dir
}
