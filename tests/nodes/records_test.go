package nodes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/cluster"
	"weir/internal/records"
	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func writeRecord(t *testing.T, n *node.Node, r records.Record) cluster.Storage {
	t.Helper()
	written, err := n.Cluster().RecordSync().Write(t.Context(), []records.Record{r})
	if err != nil {
		t.Fatal(err)
	}
	return written.Storage
}

func TestStatusKnowsOfOverridesInMemory(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), testclock.New())
	n := c.Nodes[0]
	same(t, "storage", writeRecord(t, n, records.Record{Key: "acme"}), cluster.InMemory)
	nodetest.Eventually(t, "the fault", func() bool { return strings.HasPrefix(faultsAt(t, n.Self().Admin), "in_memory: ") })
	writeRecord(t, n, records.Record{Key: "acme", Removed: true})
}

func TestRecordsAreKeptBesideTheSnapshot(t *testing.T) {
	t.Parallel()
	snapshot := filepath.Join(t.TempDir(), "state")
	withDisk := func(c *daemon.Config) { c.Snapshot = snapshot }
	start := func() *nodetest.Cluster { return nodetest.Start(t, 1, nodetest.DefaultPolicy(t), nil, withDisk) }
	n := start().Nodes[0]
	same(t, "storage", writeRecord(t, n, records.Record{Key: "acme"}), cluster.Durable)
	writeRecord(t, n, records.Record{Key: "globex"})
	same(t, "stopping", n.Kill(), nil)

	file := snapshot + ".records"
	damaged := strings.Replace(nodetest.ReadFile(t, file), "globex", "glibex", 1)
	same(t, "damaging", os.WriteFile(file, []byte(damaged), 0o600), nil)
	c := start()
	same(t, "the fault", faultsAt(t, c.Nodes[0].Self().Admin), "records: "+c.Nodes[0].Self().Name+" found damage in its records, and loaded the intact part. "+
		"Other nodes supply the rest, if there are any. Check the overrides, and restore a backup if some are missing. "+
		"Then delete the damaged copy "+file+".damaged")
	_, found := c.Add(func(c *daemon.Config) { c.Snapshot = "" }).Cluster().Records().Get(records.Overrides, "acme")
	same(t, "a new node has the intact record", found, true)
}
