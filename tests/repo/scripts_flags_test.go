package repo

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// checkoutOfScripts returns a directory with the scripts, and with these shell programs by their paths.
func checkoutOfScripts(t *testing.T, programs map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.CopyFS(filepath.Join(dir, "scripts"), os.DirFS("../../scripts")))
	must(os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../../.ci")))
	must(os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	for _, name := range []string{"bash", "dirname", "sed", "sort"} {
		path, err := exec.LookPath(name)
		must(err)
		must(os.Symlink(path, filepath.Join(dir, "bin", name)))
	}
	for path, text := range programs {
		must(os.WriteFile(filepath.Join(dir, path), []byte("#!/bin/sh\n"+text), 0o700))
	}
	return dir
}

// runScript returns the exit status and the first line of a command. Its PATH has nothing that builds or installs.
func runScript(dir, line string) string {
	command := exec.Command("bash", "-c", line)
	command.Dir = dir
	command.Env = []string{"PATH=" + filepath.Join(dir, "bin")}
	out, _ := command.CombinedOutput()
	first, _, _ := strings.Cut(string(out), "\n")
	return fmt.Sprint(command.ProcessState.ExitCode(), " ", first)
}

// scriptsOfCheckout returns the paths of all scripts. Only these have no extension.
func scriptsOfCheckout(t *testing.T) []string {
	t.Helper()
	var names []string
	for _, pattern := range []string{".ci/*", "scripts/*", "scripts/lib/*"} {
		found, _ := fs.Glob(os.DirFS("../.."), pattern) // the pattern is well-formed
		names = append(names, found...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return filepath.Ext(name) != "" || name == "scripts/lib" })
}

func TestScriptsAnswerHelp(t *testing.T) {
	dir := checkoutOfScripts(t, nil)
	for _, name := range scriptsOfCheckout(t) {
		comment := strings.Split(nodetest.ReadFile(t, "../../"+name), "\n")[1]
		same(t, name, runScript(dir, name+" --help"), "0"+comment[1:])
	}
	same(t, "a word", runScript(dir, ".ci/compat full"), "2 unknown argument full; see .ci/compat --help")
	same(t, "a typo", runScript(dir, "scripts/package --quik"), "2 unknown flag --quik; see scripts/package --help")
}

func TestReleaseNeedsACurrentGoAndTheVulnerabilityDatabase(t *testing.T) {
	dir := checkoutOfScripts(t, map[string]string{
		"scripts/version": "echo 1.0",
		"bin/go":          `[ "$1" != env ] || echo "go$GO"`,
		"bin/govulncheck": `exit "$CHECK"`,
	})
	for line, want := range map[string]string{
		"GO=1.26.0 CHECK=0 scripts/release":                 "1 go1.26.0 lacks the fixes",
		"GO=1.100.0 CHECK=1 scripts/release":                "1 govulncheck could not check the code",
		"GO=1.100.0 CHECK=3 scripts/package":                "1 the binary would have known vulnerabilities",
		"GO=1.100.0 CHECK=0 scripts/release":                "2 the chart needs helm", // the next step
		"GO=1.26.0 CHECK=1 scripts/package 1.1 --unchecked": "2 building with go1.26.0, without a check",
	} {
		if got := runScript(dir, line); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestClusterScriptWarnsOfAnUnknownPrimary(t *testing.T) {
	dir := checkoutOfScripts(t, map[string]string{
		"scripts/build": "",
		"bin/sleep":     "",
		"bin/weir":      `for last; do :; done; echo "$last"`, // of two values for a flag, the last counts
	})
	for line, want := range map[string]string{
		"WEIR_PRIMARY=one scripts/cluster --primary node-2": "node-2",
		"scripts/cluster --cluster one":                     "one",
		"scripts/cluster --primary node1":                   "--primary node1 is none of node-1, node-2 and node-3, so they form a ring",
	} {
		same(t, line, runScript(dir, line), "1 "+want)
	}
}

func TestBenchInstallsNothingForWrongArguments(t *testing.T) {
	dir := checkoutOfScripts(t, map[string]string{
		"bin/go":         "",
		"bin/uname":      "echo Linux",
		"bin/apt-get":    "echo apt-get",
		"bin/micromamba": "echo micromamba",
		"bin/compare":    `echo "$@"; exit 1`,
	})
	if err := os.WriteFile(filepath.Join(dir, "scripts/bench"), []byte(nodetest.ReadFile(t, "../../bench/run")), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, arguments := range []string{"laod", "--target x", "--only flood --quik"} {
		got := runScript(dir, "out=$(HOME=. scripts/bench "+arguments+" 2>&1); status=$?; echo $out; exit $status")
		same(t, arguments, got, "1 check "+arguments+" See bench/run --help. To test your own cluster: bench/run load --target URL")
	}
}
