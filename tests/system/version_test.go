package system

import (
	"os/exec"
	"strings"
	"testing"
)

func TestVersionCountsCommitsSinceLatestRelease(t *testing.T) {
	needs(t, "git")
	t.Parallel()
	// The script works in a repository of its own, whose second commit stands for the last line of the list.
	shell := exec.Command("bash", "-euc", `
		mkdir -p "$1/scripts/lib" "$1/internal/releases"
		cp scripts/version "$1/scripts"
		cp scripts/lib/usage.sh "$1/scripts/lib"
		cp internal/releases/releases.txt "$1/internal/releases"
		cd "$1"
		export GIT_CONFIG_GLOBAL=/dev/null
		commit() { git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m "$1"; }
		version() { scripts/version | sed "s/$(git rev-parse --short HEAD)/HEAD/"; }
		scripts/version
		git init -q; commit first; version
		commit release
		echo "7.1 $(git rev-parse --short HEAD)" >>internal/releases/releases.txt
		commit one; commit two; version
		git tag v7.2; version`, "bash", t.TempDir())
	shell.Dir = "../.."
	printed, err := shell.CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s", err, printed)
	}
	same(t, "versions", strings.Join(splitLines(string(printed)), " "), "devel HEAD 7.1-2-gHEAD v7.2")
}
