package cluster

import (
	"testing"
	"time"

	"weir/leaky"
)

// A firewall closes the port for calls between two nodes, but gossip passes. For three seconds
// both may decide a partition that one owns and the other replicates. Then a third node becomes the
// replica, only one of the two decides, and the other one reaches it through the third.
func TestClosedPortBetweenTwoNodes(t *testing.T) {
	const limit = 9
	long(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		p := owned(t, three, "n1 n2")
		admitted := func(fingerprint uint64) (sum int) {
			for range 2 * limit {
				for _, n := range nodes {
					out := n.Decide(t.Context(), one(check(p, fingerprint, rule(t, limit, leaky.MaxWindow))), take)[0]
					if len(out.Results) != 1 {
						t.Fatalf("%s has returned no result", n.self.Name)
					}
					if out.Results[0].Allowed {
						sum++
					}
				}
			}
			return sum
		}
		w.net.Cut(hostOf("n1"), hostOf("n2"))
		if got := admitted(1); got > 2*limit {
			t.Errorf("at first: admitted %d, at most %d", got, 2*limit)
		}
		time.Sleep(4 * time.Second)
		same(t, "admitted once a third node has the copy", admitted(2), limit)
		time.Sleep(4 * time.Second)
		w.net.Heal(hostOf("n1"), hostOf("n2"))
		w.settle(nodes...)
		same(t, "admitted afterwards", admitted(1)+admitted(2), 0)
	})
}
