package cli

import (
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// unitSetting returns a value of weir-proxy@.service.
func unitSetting(t *testing.T, name string) string {
	t.Helper()
	found := regexp.MustCompile(`(?m)^` + name + `=(.*)$`).FindStringSubmatch(nodetest.ReadFile(t, deployDir+"weir-proxy@.service"))
	if found == nil {
		t.Fatalf("weir-proxy@.service has no %s", name)
	}
	return found[1]
}

// flagsInUnit returns what the proxy gets if its file has these FLAGS.
func flagsInUnit(t *testing.T, flags string) *proxyFlags {
	t.Helper()
	args := strings.Fields(strings.Replace(unitSetting(t, "ExecStart"), "$FLAGS", flags, 1))
	_, line, err := parseFlags(args[1:], io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return &line.Proxy
}

func TestExamplesOfTheProxyUnitAreValidAndKeepSitesApart(t *testing.T) {
	examples := regexp.MustCompile(`(?m)^#?FLAGS="(.*)"$`).FindAllStringSubmatch(nodetest.ReadFile(t, deployDir+"proxy.env"), -1)
	if len(examples) != 2 {
		t.Fatalf("%d examples, want 2", len(examples))
	}
	for _, example := range examples {
		f := flagsInUnit(t, example[1])
		if _, err := f.config(); err != nil {
			t.Errorf("%s: %v", example[0], err)
		}
		if f.Admin != "127.0.0.1:0" || filepath.IsAbs(f.Snapshot) {
			t.Errorf("two sites would share --admin %s or --snapshot %s", f.Admin, f.Snapshot)
		}
		if f.DrainTimeout != 3*time.Second {
			t.Errorf("--drain-timeout is %s, want 3s", f.DrainTimeout)
		}
	}
	if dir := unitSetting(t, "WorkingDirectory"); dir != "%S/weir-proxy/%i" {
		t.Errorf("a relative --snapshot lies in %s, which is not the site's own", dir)
	}
}

func TestFlagsOfASiteOverrideThoseOfTheProxyUnit(t *testing.T) {
	f := flagsInUnit(t, "--admin 127.0.0.1:8001 --drain-timeout 30s")
	if f.Admin != "127.0.0.1:8001" || f.DrainTimeout != 30*time.Second {
		t.Errorf("the proxy gets --admin %s and --drain-timeout %s", f.Admin, f.DrainTimeout)
	}
}

func TestProxyUnitLeavesTimeForTheSnapshot(t *testing.T) {
	const longestStop = 2 * time.Minute // the longest drain that proxy.env allows, and as long for the snapshot
	grace, err := time.ParseDuration(unitSetting(t, "TimeoutStopSec") + "s")
	if err != nil {
		t.Fatal(err)
	}
	if grace < longestStop {
		t.Errorf("SIGKILL comes after %s, but the proxy may take %s to stop", grace, longestStop)
	}
}

func TestProxyUnitHasTheSandboxOfANode(t *testing.T) {
	_, ofNode, _ := strings.Cut(nodetest.ReadFile(t, deployDir+"weir.service"), "\nCapabilityBoundingSet=")
	_, ofProxy, _ := strings.Cut(nodetest.ReadFile(t, deployDir+"weir-proxy@.service"), "\nCapabilityBoundingSet=")
	if ofNode == "" || ofProxy != ofNode {
		t.Errorf("the proxy's unit ends with\n%s\nand the node's with\n%s", ofProxy, ofNode)
	}
}

// The service's limit would count successful restarts, and the socket's would block the start after a correction.
func TestProxyUnitsHaveNoStartLimit(t *testing.T) {
	for _, unit := range []string{"weir-proxy@.service", "weir-proxy@.socket"} {
		if !strings.Contains(nodetest.ReadFile(t, deployDir+unit), "\nStartLimitIntervalSec=0\n") {
			t.Errorf("%s has systemd's default start limit", unit)
		}
	}
}
