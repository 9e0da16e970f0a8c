package system

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
	"weir/tests/kit/systemtest"
)

func TestMain(m *testing.M) { nodetest.Main(suite{m}) }

type suite struct{ m *testing.M }

func (s suite) Run() int { return systemtest.Run(s.m) }

// needsRoot skips the test if another user runs it.
func needsRoot(t *testing.T) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
}

// needsNetworks skips the test unless it may create and configure network namespaces. Root in a container often may not.
func needsNetworks(t *testing.T) {
	t.Helper()
	needsRoot(t)
	needs(t, "unshare", "ip")
	if out, err := exec.Command("unshare", "--net", "--mount", "ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		t.Skipf("needs the rights NET_ADMIN and SYS_ADMIN\n%s", out)
	}
}

// needsJavaScript skips the test unless the tools of the JavaScript client are in the checkout. scripts/test installs them.
func needsJavaScript(t *testing.T) {
	t.Helper()
	needs(t, "npm")
	if _, err := os.Stat("../../clients/js/node_modules/.bin/tsc"); err != nil {
		t.Skip("needs the tools of the JavaScript client, which scripts/lib/js-env installs")
	}
}

func splitLines(s string) []string { return strings.Split(strings.TrimSuffix(s, "\n"), "\n") }

// sizeOf returns the size in the environment variable, or else the usual one.
func sizeOf(t *testing.T, name string, usual int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return usual
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}
