package systemtest

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
)

// Needs skips the test if one of the programs is not installed. scripts/tools installs them.
func Needs(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs %s, which is not installed", program)
		}
	}
}

// NeedsRoot skips the test if another user runs it.
func NeedsRoot(t *testing.T) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
}

// NeedsNetworks skips the test unless it may create and configure network namespaces. Root in a container often may not.
func NeedsNetworks(t *testing.T) {
	t.Helper()
	NeedsRoot(t)
	Needs(t, "unshare", "ip")
	if out, err := exec.Command("unshare", "--net", "--mount", "ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		t.Skipf("needs the rights NET_ADMIN and SYS_ADMIN\n%s", out)
	}
}

// NeedsJavaScript skips the test unless the tools of the JavaScript client are in the checkout. scripts/test installs them.
func NeedsJavaScript(t *testing.T) {
	t.Helper()
	Needs(t, "npm")
	if _, err := os.Stat("../../clients/js/node_modules/.bin/tsc"); err != nil {
		t.Skip("needs the tools of the JavaScript client, which scripts/lib/js-env installs")
	}
}

// FindPython returns an interpreter with the dependencies of the current client. scripts/test installs them.
func FindPython(t *testing.T) string {
	Needs(t, "python3")
	if _, err := os.Stat("../../clients/python/.venv/installed-for-tests"); err != nil {
		t.Skip("needs the tools of the Python client, which scripts/python-env installs")
	}
	return Absolute(t, "../../clients/python/.venv/bin/python")
}

// SizeOf returns the size in the environment variable, or else the usual one.
func SizeOf(t *testing.T, name string, usual int) int {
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
