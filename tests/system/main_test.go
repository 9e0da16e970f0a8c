//go:build system

package system

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weir/internal/testkit/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(suite{m}) }

// suite closes the shared browser after the tests.
type suite struct{ *testing.M }

func (s suite) Run() int {
	defer func() { closeChromium() }()
	return s.M.Run()
}

// needs skips the test if one of the programs is not installed. scripts/test installs them.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			leaveOut(t, program+", which is not installed; scripts/test installs it for root")
		}
	}
}

// needsRoot skips the test if another user runs it.
func needsRoot(t *testing.T) {
	t.Helper()
	if os.Getuid() != 0 {
		leaveOut(t, "root")
	}
}

// leaveOut skips the test. With $WEIR_TEST_ALL it fails instead: scripts/test sets that after it has
// installed everything.
func leaveOut(t *testing.T, lacks string) {
	t.Helper()
	if os.Getenv("WEIR_TEST_ALL") != "" {
		t.Fatalf("needs %s", lacks)
	}
	t.Skipf("needs %s", lacks)
}

// eventually waits until the condition holds. It polls slowly, because each call costs a busy
// process time.
func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	nodetest.Eventually(t, what, func() bool {
		holds := condition()
		if !holds {
			time.Sleep(50 * time.Millisecond)
		}
		return holds
	})
}

func same(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}

func splitLines(s string) []string { return strings.Split(strings.TrimSuffix(s, "\n"), "\n") }
