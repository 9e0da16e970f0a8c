package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// goBackWithOverrides sets and imports overrides, and takes three nodes back to a release. The first gets the records over
// the wire, and the others from their own files alone. The release must keep the history, too.
func goBackWithOverrides(t *testing.T, old, current version) {
	const rules = "version: 1\nbuckets: {monthly: {limit: 5, period: month, key: [params.org], report: true}}\n"
	dir, f := t.TempDir(), newFleet(t, 0, "--policy", tempFile(t, "limits.yaml", rules))
	snapshot := func(node int) string { return filepath.Join(dir, fmt.Sprint(node)) }
	start := func(node int, v version) {
		f.Binary = v.binary
		f.Start(node, "--snapshot", snapshot(node))
	}
	weir := func(node int, args string) string {
		return outputIn(t, dir, current.binary, append(strings.Fields(args), "--timeout", "1m", "--admin", f.Net.At(node, 8081))...)
	}
	importLimit := func(node, limit int) {
		rows := "params.org,limits.monthly\n"
		for org := range 500 {
			rows += fmt.Sprintf("org%d,%d\n", org, limit)
		}
		weir(node, "override import "+tempFile(t, "customers.csv", rows))
	}
	for node := 1; node <= 3; node++ {
		start(node, current)
	}
	f.AwaitAgreement(3, 1, 2, 3)
	importLimit(1, 10)
	weir(2, "override set --param org=org1 --name launch --extra monthly=7 --for 90d")
	weir(3, "override remove --param org=org2")

	f.Leave(1)
	if err := os.Remove(snapshot(1) + ".records"); err != nil {
		t.Fatal(err)
	}
	start(1, old)
	f.AwaitAgreement(3, 1, 2, 3)
	same(t, "what the older node has pulled", weir(1, "override list --csv"), weir(2, "override list --csv"))
	importLimit(2, 20)
	weir(3, "override set --param org=org1 --name launch --extra monthly=8 --for 90d")
	overrides, history := weir(2, "override list --csv"), weir(2, "history --param org=org1")
	same(t, "lines", fmt.Sprint(strings.Count(overrides, "\n"), " ", strings.Count(history, "after:")), "502 4")
	nodetest.Eventually(t, "the older node has the later changes", func() bool { return weir(1, "override list --csv") == overrides })

	for node := 1; node <= 3; node++ {
		f.Leave(node)
	}
	for node := 1; node <= 3; node++ {
		start(node, old)
		same(t, "the overrides in a file", weir(node, "override list --csv"), overrides)
		if _, err := os.Stat(snapshot(node) + ".records.damaged"); err == nil {
			t.Errorf("node %d finds damage in its records", node)
		}
		f.Leave(node)
	}
	start(1, current)
	same(t, "the history that the older node has saved", weir(1, "history --param org=org1"), history)
}
