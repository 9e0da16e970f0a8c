package cluster

import (
	"testing"
	"time"

	"weir/ring"
)

func TestMemberThatCannotBeReachedGetsNoPartitionsUntilItCan(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes, views := w.nodes(both, "n1", "n2")
		time.Sleep(time.Second)
		c := one(check(owned(t, three, "n3"), 1, rule(t, 5, time.Hour)))
		same(t, "at first", show(nodes[0].Decide(t.Context(), c, take)), "+4")

		for _, name := range []string{"n1", "n2"} {
			w.net.Block(hostOf(name), rpcOf("n3"))
		}
		n3, _ := w.node("n3", three)
		for _, v := range views {
			v.set(view(three))
		}
		time.Sleep(greetingTimeout + time.Second)
		for _, n := range nodes {
			same(t, n.Self()+": the partitions of n3", n.View().Owned("n3")+n.View().ReplicasAt("n3"), 0)
		}
		same(t, "the partitions of the others", nodes[0].Replication().Held+nodes[1].Replication().Held, ring.Partitions)
		same(t, "without n3", show(nodes[1].Decide(t.Context(), c, take)), "+3")

		w.net.Unblock()
		time.Sleep(10 * time.Second)
		same(t, "the partitions of n3 after the repair", n3.Replication().Held, view(three).Owned("n3"))
		same(t, "after the repair", show(n3.Decide(t.Context(), c, take)), "+2")
	})
}
