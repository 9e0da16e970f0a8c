package nodes

import (
	"errors"
	"fmt"
	"net/http"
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

func TestUsageIsIncompleteWhileAMemberHasNotReturned(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	dir := t.TempDir()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 50, period: month, key: [params.org], report: true}}\n")
	named := func(name string) func(*daemon.Config) {
		return func(c *daemon.Config) { c.Name, c.Snapshot = name, filepath.Join(dir, name) }
	}
	first := nodetest.Start(t, 1, rules, testclock.New(), named("one"))
	first.Add(named("two"))
	first.Decide(`{"buckets":["monthly"],"params":{"org":"acme"}}`)
	for _, action := range []string{"take", "refund"} {
		first.Decide(`{"buckets":["monthly"],"params":{"org":"idle"},"action":"` + action + `"}`)
	}
	first.Nodes[0].Cluster().FlushNotes(t.Context())
	for _, n := range first.Nodes {
		if _, err := n.Cluster().Disk().Save(filepath.Join(dir, n.Self().Name), ""); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range first.Nodes {
		if err := n.Kill(); err != nil {
			t.Fatal(err)
		}
	}

	admin := "http://" + nodetest.Start(t, 1, rules, testclock.New(), named("one")).Nodes[0].Self().Admin
	if _, body := nodetest.Get(t, admin+"/v1/usage"); !strings.Contains(body, "the cluster has restarted without 1 node that may have later counts") {
		t.Errorf("after the restart: %s", body)
	}
	const fault = "absent: two has not returned since the cluster stopped, and may have later counts, so lists of usage and backups are incomplete. " +
		"Start it with its snapshot. If it is gone for good, run weir dismiss"
	same(t, "faults", faultsAt(t, strings.TrimPrefix(admin, "http://")), fault)
	purgesNames := func() bool {
		return strings.Contains(postFields(t, strings.TrimPrefix(admin, "http://"), "purge", ""), `"names"`)
	}
	same(t, "a purge trusts counts of 0", purgesNames(), false)
	same(t, "it says why", postFields(t, strings.TrimPrefix(admin, "http://"), "purge", ""), `{"counters":0,"dry_run":false,"unreached":0,"names_kept":`+
		`"a node has not returned since the cluster stopped; start it with its snapshot, or run weir dismiss"}`+"\n")
	nodetest.ReadAnswer(http.Post(admin+"/v1/dismiss", "application/json", strings.NewReader("{}")))
	if _, body := nodetest.Get(t, admin+"/v1/usage"); !strings.Contains(body, `"incomplete":[]`) {
		t.Errorf("after a dismissal: %s", body)
	}
	same(t, "it does after a dismissal", purgesNames(), true)
	same(t, "faults after a dismissal", faultsAt(t, strings.TrimPrefix(admin, "http://")), "")
}

func TestUsageStaysIncompleteAfterAPurgeUntilItIsDismissed(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: month, key: [account], report: true}}")
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	start := func(capacity int64) *nodetest.Cluster {
		return nodetest.Start(t, 1, rules, testclock.New(), func(c *daemon.Config) {
			c.MaxBuckets = capacity
			c.Snapshot = snapshot
		})
	}
	const request = `{"buckets":["monthly"],"caller":{"account":"%v"},"action":%q}`
	c := start(1000)
	for i := range 100 {
		c.Decide(fmt.Sprintf(request, i, "take"))
		c.Decide(fmt.Sprintf(request, i, "refund"))
	}
	same(t, "the first stop", c.Nodes[0].Close(t.Context()), nil)

	c = start(100)
	c.Nodes[0].Limiter().SetPolicy(nodetest.ParsePolicy(t, "version: 1\nbuckets: {monthly: {limit: 9, period: day, key: [account], report: true}}"))
	c.Decide(fmt.Sprintf(request, "real", "take")) // under this policy, the node cannot remove the other names
	same(t, "the second stop", c.Nodes[0].Close(t.Context()), nil)

	admin := start(100).Nodes[0].Self().Admin
	same(t, "a dry run", postFields(t, admin, "purge", `"dry_run":true`), `{"counters":0,"dry_run":true,"unreached":0,"names":100}`+"\n")
	same(t, "the purge", postFields(t, admin, "purge", ""), `{"counters":0,"dry_run":false,"unreached":0,"names":100}`+"\n")
	incomplete := func() string {
		_, body := nodetest.Get(t, "http://"+admin+"/v1/usage")
		return fmt.Sprint(nodetest.Parse[map[string]any](t, body)["incomplete"])
	}
	same(t, "after it", incomplete(), `[customers of "monthly" were left out in this period, because their names or counts found `+
		`no capacity, were purged, or were lost; see weir dismiss "monthly" lacks the units of the quota "monthly" `+
		`(period: day, key: [account]), which an edit of the policy has replaced; see weir dismiss]`)
	_, ofOne := nodetest.Get(t, "http://"+admin+"/v1/usage?account=real")
	same(t, "the list of one customer", fmt.Sprint(nodetest.Parse[map[string]any](t, ofOne)["incomplete"]), incomplete())
	nodetest.Eventually(t, "the fault", func() bool { return strings.Contains(faultsAt(t, admin), "left out of weir usage") })
	same(t, "the dismissal", postFields(t, admin, "dismiss", ""), `{"partitions":0,"unreached":0,"gaps":1,"replaced_quotas":1}`+"\n")
	same(t, "after that", incomplete(), "[]")
}
