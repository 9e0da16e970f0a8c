//go:build system

package system

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"weir/internal/nodetest"
)

// Releases are commits. Nodes of the first one have another protocol.
const firstRelease, lastRelease = "5868e96", "1cf5206"

// version is a source tree with its binary.
type version struct{ name, dir, binary string }

func TestReleasesKeepWorking(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{firstRelease, lastRelease} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			old, current := buildRelease(t, commit), version{"current", absolute(t, "../.."), nodetest.Program(t)}
			t.Run("flags", func(t *testing.T) { expectSubset(t, old.flags(t), current.flags(t)) })
			t.Run("answers and metrics", func(t *testing.T) { expectSubset(t, old.answers(t, old), current.answers(t, old)) })
			for _, v := range []version{old, current} {
				t.Run("commands of "+v.name, func(t *testing.T) { v.runCommandsOf(t, old) })
				t.Run("Go client of "+v.name, func(t *testing.T) { v.runGoExamplesOf(t, old) })
				t.Run("JavaScript client of "+v.name, func(t *testing.T) { v.runTypeScriptOf(t, old) })
			}
			if commit == lastRelease {
				t.Run("upgrade and back", func(t *testing.T) { upgradeAndGoBack(t, old, current) })
				t.Run("new policies", func(t *testing.T) { mixWith(t, old) })
			}
		})
	}
}

// buildRelease builds a commit of the git history.
func buildRelease(t *testing.T, commit string) version {
	if err := exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		t.Skipf("needs the git history with commit %s: %v", commit, err) // .ci/compat fails without it
	}
	dir := t.TempDir()
	outputIn(t, "../..", "git", "archive", "-o", dir+"/source.tar", commit)
	outputIn(t, dir, "tar", "-xf", "source.tar")
	outputIn(t, dir, "scripts/build", "weir", commit)
	return version{commit, dir, filepath.Join(dir, "weir")}
}

// upgradeAndGoBack replaces three nodes one at a time, twice, under load. No call may fail, and no
// bucket may gain a unit.
func upgradeAndGoBack(t *testing.T, old, current version) {
	const end = quiet + 500
	dir, f := t.TempDir(), newFleet(t, 0)
	start := func(node int, v version) {
		f.binary = v.binary
		f.start(node, "--snapshot", filepath.Join(dir, fmt.Sprint(node)))
	}
	for node := 1; node <= 3; node++ {
		start(node, old)
	}
	f.awaitAgreement(3, 1, 2, 3)
	callers := f.callAllTheTime(hot, dying)
	defer callers.stop()
	left := int64(fleetLimit)
	for _, v := range []version{current, old} {
		for node := 1; node <= 3; node++ {
			f.each(quiet, end, false, func(int, nodetest.Decision) {})
			left--
			f.leave(node)
			start(node, v)
			f.awaitAgreement(3, 1, 2, 3)
			f.expect(fmt.Sprintf("node %d runs %s", node, v.name), quiet, end, left)
		}
	}
}

// runCommandsOf runs command lines of a release with the binary of v, against a current node.
func (v version) runCommandsOf(t *testing.T, release version) {
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	saveText(t, policy, fleetRules)
	net := nodetest.NewLoopback()
	nodetest.Run(t, nil, net.Flags(1, "--policy", policy)...).AwaitReady()
	env := []string{"WEIR_HTTP=" + net.At(1, 8080), "WEIR_ADMIN=" + net.At(1, 8081), "weir=" + v.binary, "policy=" + policy}
	script := nodetest.RunLine(t, env, "bash", "-exo", "pipefail", "testdata/releases/"+release.name+".bash")
	if status := script.Wait(); status != 0 {
		t.Errorf("the script exits with %d", status)
	}
}

// runGoExamplesOf runs the examples of a release with the client of v, against current nodes.
func (v version) runGoExamplesOf(t *testing.T, release version) {
	dir := t.TempDir()
	saveText(t, dir+"/example_test.go", nodetest.ReadFile(t, release.dir+"/clients/go/example_test.go"))
	saveText(t, dir+"/node_test.go", nodetest.ReadFile(t, "testdata/releases/node_test.go"))
	t.Log(outputIn(t, v.dir, "go", "test", "-vet=off", "-trimpath", "-v", "-run", "^Example",
		dir+"/example_test.go", dir+"/node_test.go", "-weir", nodetest.Program(t)))
}

// runTypeScriptOf compiles a program for a release with the client of v, and runs it against a
// current node.
func (v version) runTypeScriptOf(t *testing.T, release version) {
	needs(t, "npm")
	dir, tools := t.TempDir(), absolute(t, "../../clients/js/node_modules")
	if err := os.Symlink(tools, dir+"/node_modules"); err != nil {
		t.Fatal(err)
	}
	outputIn(t, v.dir+"/clients/js", "cp", "-r", "src", "package.json", "tsconfig.json", dir)
	outputIn(t, dir, tools+"/.bin/tsc", "--noCheck")
	// A package can import itself by its name.
	saveText(t, dir+"/main.ts", nodetest.ReadFile(t, "testdata/releases/"+release.name+".ts"))
	outputIn(t, dir, tools+"/.bin/tsc", "--ignoreConfig", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node", "main.ts")
	outputIn(t, dir, "node", "main.js", "http://"+node(t))
}

// outputIn runs a command in a directory. The test ends if the command fails.
func outputIn(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func saveText(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
