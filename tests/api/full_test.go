package api

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// Callers without an account can fill at most half of the memory for buckets. When all of it is
// full, on_full in the policy decides.
func TestFloodOfNewKeysKeepsExistingBuckets(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const room, others = 1000, 100
	for _, onFull := range []string{"admit", "refuse"} {
		log := new(nodetest.Output)
		c := nodetest.Start(t, 1, nodetest.ParsePolicy(t, "version: 1\non_full: "+onFull+"\n"+
			"buckets: {\"once::id\": {limit: 1, window: 23h, exempt_from_global: true}}\nroutes: {\"GET /once/:id\": [\"once::id\"]}\n"),
			testclock.New(), func(c *daemon.Config) { c.MaxBuckets, c.Log = room, slog.New(slog.NewTextHandler(log, nil)) })
		// expect requests decisions about n keys. For noRoom of them there is no room, and
		// allowed is the decision for the others.
		expect := func(what string, n int, key func(i int) string, noRoom int, allowed bool) {
			t.Helper()
			var requests []string
			for i := range n {
				requests = append(requests, key(i))
			}
			got := map[string]int{}
			for _, a := range nodetest.Parse[[]nodetest.Decision](t, c.Decide("["+strings.Join(requests, ",")+"]")) {
				got[fmt.Sprintf("allowed %t, degraded %t", a.Allowed, a.Degraded)]++
			}
			want := map[string]int{}
			if noRoom > 0 {
				want[fmt.Sprintf("allowed %t, degraded true", onFull == "admit")] = noRoom
			}
			if noRoom < n {
				want[fmt.Sprintf("allowed %t, degraded false", allowed)] = n - noRoom
			}
			same(t, onFull+": "+what, fmt.Sprint(got), fmt.Sprint(want))
		}
		one := func(id int, caller string) string {
			return fmt.Sprintf(`{"route":"GET /once/:id","params":{"id":"%d"},"caller":%s}`, id, caller)
		}
		other := func(i int) string { return one(1, fmt.Sprintf(`{"account":"other-%d"}`, i)) }

		expect("others, who come first", others, other, 0, true)
		expect("addresses", 800, func(i int) string { return one(1, fmt.Sprintf(`{"ip":"10.0.%d.%d"}`, i>>8, i&255)) }, 800-room/2, true)
		expect("others, again", others, other, 0, false)
		expect("an account", 1000, func(i int) string { return one(i, `{"account":"flooder"}`) }, 1000-(room/2-others), true)
		expect("others, after all", others, other, 0, false)
		expect("others, who come too late", others, func(i int) string { return other(others + i) }, others, true)
		_, metrics := nodetest.Get(t, "http://"+c.Nodes[0].Self().Admin+"/metrics")
		for _, want := range []string{fmt.Sprintf("\nweir_buckets_held %d\n", room), fmt.Sprintf("\nweir_full_total{policy=%q} %d\n", onFull, 300+600+others)} {
			if !strings.Contains(metrics, want) {
				t.Errorf("%s: the metrics lack %q", onFull, want)
			}
		}
		for _, of := range []string{"room for callers without account", "room for counts"} {
			nodetest.Eventually(t, "it warns of the "+of, func() bool { return strings.Contains(log.String(), `msg="four fifths of the `+of) })
		}
	}
}
