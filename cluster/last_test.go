package cluster

import (
	"testing"
	"time"

	"weir/cluster/holder"
)

// All nodes stop, and one stalls until the others have left. It has no copy of this partition.
func TestLastNodeMarksWhatItDecidesWithoutCounts(t *testing.T) {
	long(t, func(t *testing.T, w *world) {
		nodes, views := w.nodes(three, "n1", "n2", "n3")
		w.settle(nodes...)
		group := one(check(owned(t, three, "n1 n2"), 2, rule(t, 1, time.Hour)))
		same(t, "the whole limit", show(nodes[2].Decide(t.Context(), group, take)), "+0")
		views[2].set(view("n3:leaving"))
		time.Sleep(holder.Beat)
		for range 2 {
			group[0][0].Fingerprint++
			same(t, "at the last node", show(nodes[2].Decide(t.Context(), group, take)), "+0 degraded")
			time.Sleep(holder.Beat)
		}
	})
}
