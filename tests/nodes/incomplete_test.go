package nodes

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/faults"
	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestUsageIsIncompleteAfterAStartOnBadFiles(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const unread = "one could not load all of its files; see weir status"
	flip := func(suffix string) func(*testing.T, string) {
		return func(t *testing.T, dir string) {
			path := filepath.Join(dir, "snapshot"+suffix)
			content := []byte(nodetest.ReadFile(t, path))
			content[len(content)/2] ^= 1
			writeTo(t, path, content)
		}
	}
	for name, c := range map[string]struct {
		spoil func(t *testing.T, dir string)
		fault faults.Kind
		want  string
	}{
		"another secret":   {writeSecret, faults.Snapshot, "the cluster reports that the counts of 1021 of 1021 partitions"},
		"damaged snapshot": {flip(""), faults.Snapshot, "the cluster reports that the counts of 1021 of 1021 partitions"},
		"damaged changes":  {flip(".changes"), faults.Snapshot, unread},
		"damaged records":  {flip(".records"), faults.Records, unread},
		"unusable records": {spoilRecords, faults.Records, unread},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 50, period: month, key: [params.org], report: true}}\n")
			start := func() *nodetest.Cluster {
				return nodetest.Start(t, 1, rules, testclock.New(), func(c *daemon.Config) {
					c.Name, c.Snapshot, c.Credentials.Secret = "one", filepath.Join(dir, "snapshot"), filepath.Join(dir, "secret")
				})
			}
			incomplete := func(cluster *nodetest.Cluster) string {
				_, body := nodetest.Get(t, "http://"+cluster.Nodes[0].Self().Admin+"/v1/usage")
				_, reasons, _ := strings.Cut(body, `"incomplete":[`)
				return strings.Trim(reasons, "\"]}\n")
			}
			writeSecret(t, dir)
			first := start()
			first.Decide(`{"buckets":["monthly"],"params":{"org":"acme"}}`)
			if got := incomplete(first); got != "" {
				t.Errorf("at first the list is incomplete: %s", got)
			}
			if err := first.Nodes[0].Cluster().Disk().SaveChanges(); err != nil {
				t.Fatal(err)
			}
			if err := first.Nodes[0].Kill(); err != nil {
				t.Fatal(err)
			}
			c.spoil(t, dir)
			second := start()
			if got := incomplete(second); !strings.HasPrefix(got, c.want) {
				t.Errorf("the list says %q, want %q", got, c.want)
			}
			board := second.Nodes[0].Cluster().Faults()
			if !board.Has(c.fault) {
				t.Errorf("the faults are %v, want %s", board.List(), c.fault)
			}
			obstacle := map[string]string{"damaged changes": "snapshot.changes.damaged", "unusable records": "snapshot.records"}[name]
			if obstacle != "" {
				if err := os.Remove(filepath.Join(dir, obstacle)); err != nil {
					t.Fatal(err)
				}
				nodetest.Eventually(t, "the fault ends with the file", func() bool { return !board.Has(c.fault) })
				if got := incomplete(second); got != "" {
					t.Errorf("without the file the list is incomplete: %s", got)
				}
			}
		})
	}
}

// spoilRecords puts a directory in the place of the file of records.
func spoilRecords(t *testing.T, dir string) {
	path := filepath.Join(dir, "snapshot.records")
	if err := errors.Join(os.Remove(path), os.Mkdir(path, 0o700)); err != nil {
		t.Fatal(err)
	}
}

func writeSecret(t *testing.T, dir string) {
	writeTo(t, filepath.Join(dir, "secret"), []byte(node.NewSecret()))
}

func writeTo(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}
