package nodes

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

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
