//go:build system

package system

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/internal/nodetest"
)

const client = "../../clients/js"

// The tests of the client run against three nodes, of which the last test kills one.
func TestJavaScriptClientPassesItsTests(t *testing.T) {
	needs(t, "npm")
	t.Parallel()
	// go test caches a result until a file changes that this process has read.
	for _, folder := range []string{"src", "test"} {
		if _, err := os.ReadDir(filepath.Join(client, folder)); err != nil {
			t.Fatal(err)
		}
	}
	nodetest.ReadFile(t, filepath.Join(client, "README.md"))
	nodetest.ReadFile(t, filepath.Join(client, "../scenarios.json"))

	var env []string
	npm := func(args ...string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, "npm", args...)
		cmd.Dir = client
		cmd.Env = append(cmd.Environ(), env...)
		cmd.WaitDelay = 10 * time.Second // for the children of npm
		out, err := cmd.CombinedOutput()
		t.Logf("%s", out)
		if err != nil {
			t.Fatalf("npm %s: %v", strings.Join(args, " "), err)
		}
	}
	npm("run", "pretest")
	t.Run("gateway", testJavaScriptGateway)
	f := newFleet(t, 3, "--policy", "../../policy/file/default.yaml")
	f.awaitAgreement(3, 1, 2, 3)
	env = []string{
		"LIMITER_NODES=http://" + f.net.At(1, 8080) + ",http://" + f.net.At(2, 8080) + ",http://" + f.net.At(3, 8080),
		"WEIR_KILL=" + strconv.Itoa(f.shown[2].Cmd.Process.Pid),
	}
	npm("test", "--ignore-scripts") // pretest has already run
	npm("run", "test:kill")
}
