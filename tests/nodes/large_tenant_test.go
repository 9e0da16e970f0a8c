package nodes

import (
	"fmt"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestLargeTenantIsANoteAndNoFault(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	rules := nodetest.ParsePolicy(t, "version: 1\nbuckets: {user: {limit: 9, fixed: 1d, key: [params.org, caller]}}")
	n := nodetest.Start(t, 1, rules, testclock.New()).Nodes[0]
	client := nodetest.NewClient(t, n.Self().HTTP)
	for first := 0; first < 50_100; first += 100 { // each key has two counts
		var requests []string
		for i := range 100 {
			requests = append(requests, fmt.Sprintf(`{"buckets":["user"],"params":{"org":"acme"},"caller":{"account":"%d"}}`, first+i))
		}
		client.Decide("[" + strings.Join(requests, ",") + "]")
	}
	same(t, "notes", fmt.Sprint(overviewOf(t, n).Notes), "[{large_partition "+n.Self().Name+" holds 100,200 counts in one partition, "+
		"so the failure of a node can stall other requests. To spread them, reorder the key, as in [caller, params.org], "+
		"or divide the group. That costs a round trip, and starts the counts from 0; the old ones stay until they expire. "+
		"See docs/routes.md#large-tenants}]")
	same(t, "faults", faultsAt(t, n.Self().Admin), "")
	status, _ := nodetest.Get(t, "http://"+n.Self().HTTP+"/readyz")
	same(t, "readyz", status, 200)
}
