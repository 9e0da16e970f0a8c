package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

func TestStatusReportsRefusedPolicy(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "policy.yaml")
	if err := os.WriteFile(file, []byte("version: 1\nbuckets:\n  a: {limit: many, window: 1s}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), nil, func(c *daemon.Config) { c.Name, c.PolicyFile = "one", file }).Nodes[0]
	n.Reload()
	status, stdout, _ := command("status", "--admin", "http://"+n.Self().Admin)
	if want := "\none refused its policy file and goes on with the old one. It will not start again until this is fixed: " + file + ":3: "; status != exitFailed || !strings.Contains(stdout, want) {
		t.Errorf("weir status ends with %d and prints\n%s\nwant %s", status, stdout, want)
	}
}
