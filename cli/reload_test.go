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

func TestReloadShowsWhetherTheFileIsGood(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "policy.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, admin := start(t, func(c *daemon.Config) { c.PolicyFile = file })
	write("version: 1\nbuckets: {a: {limit: 20, window: 10h}}\n")
	expect(t, exitOK, `warning: since 2026-01-01 00:00:00 UTC, "a" begins anew: its name is new, and the counts of the removed "auth:register" do not carry over
The node uses its policy file now: policy 049f9224
`, "", admin("reload")...)
	write("version: 1\nbuckets: {a: {limit: many, window: 10h}}\n")
	expect(t, exitUsage, "", "weir: http://"+c.Nodes[0].Self().Admin+": HTTP 400: "+file+`:2: the limit of bucket "a" is many; write a number from 0 to 4294967295, in plain digits`+"\n", admin("reload")...)
}
