package cluster

import (
	"testing"
	"time"

	"weir/cluster/internal/holder"
)

// All nodes stop, and one stalls until the others have left. It has no copy of this partition.
func TestLastNodeMarksWhatItDecidesWithoutCounts(t *testing.T) {
	for name, c := range map[string]struct {
		views []string
		want  string
	}{
		"it leaves":                {[]string{"n3:leaving"}, "+0 degraded"},
		"it is in its drain delay": {[]string{"n3:active"}, "+0 degraded"},
		"it has seen them leave":   {[]string{"n1:leaving n2:leaving n3:active", "n2:leaving n3:active", "n3:active"}, "+0 degraded"},
		"another node starts":      {[]string{"n3:active", "n3:active n4:joining"}, "+0 degraded"},
		"the others are forgotten": {[]string{"n1:failed n2:failed n3:active", "n3:active"}, "+0"},
	} {
		t.Run(name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				nodes, views := w.nodes(three, "n1", "n2", "n3")
				w.settle(nodes...)
				group := one(check(owned(t, three, "n1 n2"), 2, rule(t, 1, time.Hour)))
				same(t, "the whole limit", show(nodes[2].Decide(t.Context(), group, take)), "+0")
				w.net.Isolate(hostOf("n3"))
				for _, v := range c.views {
					views[2].set(view(v))
					time.Sleep(4 * holder.Beat)
				}
				for range 2 {
					group[0][0].Fingerprint++
					same(t, "at the last node", show(nodes[2].Decide(t.Context(), group, take)), c.want)
					time.Sleep(15 * time.Second)
				}
			})
		})
	}
}
