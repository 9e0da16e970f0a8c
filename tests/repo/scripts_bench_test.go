package repo

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// benchWithoutNpm returns a checkout in which the part javascript lacks a system package. The stub of apt-get ends
// the script when it installs.
func benchWithoutNpm(t *testing.T) string {
	t.Helper()
	dir := checkoutOfScripts(t, map[string]string{
		"bin/go":         "",
		"bin/compare":    "",
		"bin/uname":      "echo Linux",
		"bin/id":         `echo "$USER_ID"`,
		"bin/micromamba": "echo micromamba",
		"bin/apt-get":    `echo "ran $*"; [ "$1" = update ] || exit 7`,
	})
	if err := os.WriteFile(filepath.Join(dir, "scripts/bench"), []byte(nodetest.ReadFile(t, "../../bench/run")), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

const (
	benchCommand  = "scripts/bench --only javascript"
	benchNames    = "The comparison needs these system packages: nodejs npm "
	benchInstalls = "ran update -q ran install -qy --no-install-recommends nodejs npm"
)

// onOneLine returns a command line that prints all output of a command on one line.
func onOneLine(command string) string {
	return "set -f; out=$(HOME=. " + command + " 2>&1); status=$?; echo $out; exit $status"
}

func TestBenchNamesSystemPackagesAndNeedsRoot(t *testing.T) {
	dir := benchWithoutNpm(t)
	same(t, "root", runScript(dir, onOneLine("USER_ID=0 "+benchCommand)), "7 "+benchNames+benchInstalls)
	same(t, "no root", runScript(dir, onOneLine("USER_ID=1000 "+benchCommand)), "1 "+benchNames+
		"Install them, and start bench/run again: sudo apt-get update && sudo apt-get install -qy --no-install-recommends nodejs npm")
}

func TestBenchAsksAtATerminal(t *testing.T) {
	script, err := exec.LookPath("script")
	if err != nil || runtime.GOOS != "linux" {
		t.Skip("needs the program script of util-linux")
	}
	dir := benchWithoutNpm(t)
	const asks = benchNames + "Install them with apt-get? [y/N] "
	const declined = "1 " + asks + "Nothing was installed. With --only or --redis, a run may need fewer packages."
	for answer, want := range map[string]string{"y": "7 " + asks + benchInstalls, "n": declined, "": declined} {
		atTerminal := "USER_ID=0 SHELL=bin/bash " + script + " --echo never -qec '" + benchCommand + "' /dev/null <<<'" + answer + "'"
		same(t, "the answer "+answer, strings.ReplaceAll(runScript(dir, onOneLine(atTerminal)), "\r", ""), want)
	}
}
