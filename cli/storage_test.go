package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const (
	storageRemedy = "; start weir with --snapshot FILE, or for a trial with --in-memory"
	losesQuota    = `a stop would lose the counts of "q", which last a day or more` + storageRemedy
)

func policyOfBucket(t *testing.T, fields string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "limits.yaml")
	text := "version: 1\nbuckets: {q: {limit: 5, key: [params.org], " + fields + "}}\nroutes: {GET /:org: [q], \"*\": []}\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func atFreePorts(c *daemon.Config) {
	c.HTTP, c.Admin, c.Gossip, c.RPC = "", "", "", ""
}

// expectRefusal checks that weir exits with 2, and the last line that it prints.
func expectRefusal(t *testing.T, want string, args ...string) {
	t.Helper()
	status, _, stderr := command(args...)
	_, last, _ := strings.Cut(stderr, "weir: ")
	same(t, strings.Join(args, " "), fmt.Sprint(status, " ", last), "2 "+want+"\n")
}

func TestLongQuotaNeedsStorageAtTheStart(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const free = "127.0.0.1:0"
	for _, fields := range []string{"period: month", "period: day", "fixed: 1d", "rolling: 24h", "window: 30d", "window: 1m, block_for: 7d"} {
		rules := policyOfBucket(t, fields)
		expectRefusal(t, "--policy: "+losesQuota, "--policy", rules, "--http", free, "--admin", free, "--gossip", free, "--rpc", free)
		expectRefusal(t, "--policy: "+losesQuota,
			"proxy", "--policy", rules, "--listen", free, "--admin", free, "--to", "http://127.0.0.1:1", "--trusted-hops", "0")
	}
	for _, fields := range []string{"period: hour", "fixed: 23h", "rolling: 23h", "window: 23h", "hold: 1d"} {
		open(t, atFreePorts, "--policy", policyOfBucket(t, fields))
	}
	open(t, atFreePorts)
	monthly := policyOfBucket(t, "period: month")
	open(t, atFreePorts, "--policy", monthly, "--in-memory")
	nodetest.Run(t, nil, "proxy", "--policy", monthly, "--in-memory",
		"--listen", free, "--admin", free, "--to", "http://127.0.0.1:1", "--trusted-hops", "0").AwaitReady()
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	open(t, atFreePorts, "--policy", monthly, "--in-memory", "--snapshot", snapshot)
	if _, err := os.Stat(snapshot); err != nil {
		t.Errorf("with both flags: %v", err)
	}
}

func TestLongQuotaNeedsStorageAtAReload(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	for flag, want := range map[string]string{"--in-memory=false": losesQuota + " false", "--in-memory": "<nil> true"} {
		rules := policyOfBucket(t, "window: 1m")
		n, _ := open(t, atFreePorts, "--policy", rules, flag)
		if err := os.Rename(policyOfBucket(t, "period: month"), rules); err != nil {
			t.Fatal(err)
		}
		_, err := n.ReloadPolicy()
		same(t, flag, fmt.Sprint(err, n.Limiter().Policy().Buckets[0].IsLongQuota()), want)
	}
}

func TestPreviewRefusesALongQuotaThatTheNodeWouldRefuse(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	monthly := policyOfBucket(t, "period: month")
	for flag, want := range map[string]string{"--in-memory=false": "2 true", "--in-memory": "1 false"} {
		n, _ := open(t, atFreePorts, "--policy", policyOfBucket(t, "window: 1m"), flag)
		status, _, stderr := command("policy", "preview", monthly, "--admin", n.Self().Admin)
		same(t, flag, fmt.Sprint(status, " ", strings.Contains(stderr, "could neither load it nor start with it: "+losesQuota)), want)
	}
}

func TestOverrideNeedsStorageOnSomeMember(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules := policyOfBucket(t, "window: 1m")
	add := func(flags ...string) *node.Node {
		n, _ := open(t, atFreePorts, append(flags, "--policy", rules, "--cluster", t.Name(), "--forward-timeout", "1m")...)
		return n
	}
	run := func(n *node.Node, line string) string {
		status, _, stderr := command(append(strings.Fields(line), "--admin", n.Self().Admin)...)
		return fmt.Sprint(status, " ", strings.Contains(stderr, "a stop of all nodes would lose the override"+storageRemedy))
	}
	const set = "override set --param org=acme --limit q=9"
	first := add()
	same(t, "alone", run(first, set), "2 true")
	list := filepath.Join(t.TempDir(), "customers.csv")
	if err := os.WriteFile(list, []byte("params.org,limits.q\nacme,9\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	same(t, "a dry run", run(first, "override import --dry-run "+list), "2 true")
	second := add("--join", first.Self().Gossip)
	same(t, "two without storage", run(second, set), "2 true")
	same(t, "a block", run(second, "block --param org=evil --for 1h"), "0 false")

	third := add("--join", first.Self().Gossip, "--in-memory")
	nodetest.Eventually(t, "the first node knows the third", func() bool { return run(first, set) == "0 false" })
	if err := third.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the first node knows that the third has left", func() bool { return run(first, set) == "2 true" })
	same(t, "a removal", run(first, "override remove --param org=acme"), "0 false")
	same(t, "alone with a snapshot", run(add("--snapshot", filepath.Join(t.TempDir(), "snapshot")), set), "0 false")
}
