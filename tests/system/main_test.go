//go:build system

package system

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/internal/testkit/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(suite{m}) }

// closeChromium ends the browser, if a test has started it.
var closeChromium = func() {}

// suite closes the shared browser after the tests.
type suite struct{ *testing.M }

func (s suite) Run() int {
	flag.Set("test.parallel", "8") // their nodes are processes of their own
	defer func() { closeChromium() }()
	return s.M.Run()
}

// needs skips the test if one of the programs is not installed. scripts/tools installs them.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			leaveOut(t, program+", which is not installed")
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

// needsNetworks skips the test unless it may create and configure network namespaces. Root in a container often may not.
func needsNetworks(t *testing.T) {
	t.Helper()
	needsRoot(t)
	needs(t, "unshare", "ip")
	if out, err := exec.Command("unshare", "--net", "--mount", "ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		leaveOut(t, "the rights NET_ADMIN and SYS_ADMIN\n"+string(out))
	}
}

// These install the tools of a client in the checkout, unless they are there already.
var (
	installJavaScript = sync.OnceValues(exec.Command("../../scripts/lib/js-env").CombinedOutput)
	installPython     = sync.OnceValues(exec.Command("../../scripts/python-env").CombinedOutput)
)

// needsJavaScript skips the test if the tools of the JavaScript client cannot be installed.
func needsJavaScript(t *testing.T) {
	t.Helper()
	needs(t, "npm")
	if out, err := installJavaScript(); err != nil {
		leaveOut(t, "Node.js 20 and the client's tools, but scripts/lib/js-env fails\n"+string(out))
	}
}

// leaveOut skips the test. With $WEIR_TEST_ALL it fails instead: scripts/test --all sets that.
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
