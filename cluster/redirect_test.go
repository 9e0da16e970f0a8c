package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/rpc"
)

// The nodes have different Views. A node that does not hold the partition returns the name of the
// holder, and the calling node follows it once. The holder decides, whatever its own View says.
func TestFollowsOneRedirect(t *testing.T) {
	const (
		all    = three
		second = "n1:active n2:leaving n3:active"
	)
	type outcome struct{ results, degraded string }
	for _, c := range []struct {
		name       string
		first      string // the first View of all nodes
		n1, n2, n3 string // later Views
		partition  []string
		holder     int
		want       outcome
		calls      uint64 // of n1 that were answered
		took       time.Duration
	}{
		{"to the third", all, all, second, second, []string{all, "n2", second, "n3"}, 2, outcome{"+4", ""}, 2, 4 * hop},
		{"back to the calling node", second, all, second, second, []string{all, "n2", second, "n1"}, 0, outcome{"+4", ""}, 1, 2 * hop},
		// No other node wants the partition, so it does not move.
		{"to a node that does not want it", all, all, second, all, []string{all, "n2", second, "n3"}, 1, outcome{"+4", ""}, 1, 2 * hop},
		{"to the owner in the View of the calling node", all, second, all, all, []string{all, "n2", second, "n3"}, 1, outcome{"+4", ""}, 2, 4 * hop},
	} {
		t.Run(c.name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				nodes, views := make([]*Cluster, 3), make([]*testMembers, 3)
				for i, name := range []string{"n1", "n2", "n3"} {
					nodes[i], views[i] = w.node(name, c.first)
				}
				w.settle(nodes...)
				for i, sees := range []string{c.n1, c.n2, c.n3} {
					views[i].set(view(sees))
				}
				time.Sleep(time.Second)
				p := owned(t, c.partition...)
				w.awaitHolder(nodes[c.holder], p)
				a := nodes[0]
				began := time.Now()
				var got string
				calls := answered(a, func() { got = show(a.Decide(t.Context(), one(check(p, 1, rule(t, 5, time.Hour))), take)) })
				same(t, "result", outcome{got, degraded(a)}, c.want)
				same(t, "answered calls", calls, c.calls)
				same(t, "time of it", time.Since(began), c.took)
				same(t, "decided by the holder", nodes[c.holder].LiveCounts(), 1)
			})
		})
	}
}

// No node holds the partition, and two nodes name each other as its holder. The call must end.
func TestEndsCircleOfRedirects(t *testing.T) {
	const second = "n1:active n2:leaving n3:active"
	for _, c := range []struct {
		name  string
		round txn.Round
		want  string
	}{
		{"not decided", take, "degraded"},
		{"decided here", takeAlone, "+4 degraded"},
	} {
		t.Run(c.name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				a, _ := w.node("n1", three)
				w.node("n2", second)
				w.node("n3", three)
				time.Sleep(time.Second)
				p := owned(t, three, "n2", second, "n3")
				began := time.Now()
				got := a.Decide(t.Context(), one(check(p, 1, rule(t, 5, time.Hour))), c.round)
				same(t, "result", show(got), c.want)
				same(t, "why", degraded(a), "not_owner=1")
				if took := time.Since(began); took > 150*time.Millisecond {
					t.Errorf("took %s, more than a forward timeout and half another", took)
				}
				same(t, "held by n1", a.LiveCounts(), 0)
			})
		})
	}
}

// Two nodes take each other for the owner. Only the hop counter keeps a call from circling until its timeout.
func TestPassedOnCallEndsAfterFourHops(t *testing.T) {
	const second = "n1:active n2:leaving n3:active"
	virtually(t, func(t *testing.T, w *world) {
		b, _ := w.node("n2", second)
		c, _ := w.node("n3", three)
		time.Sleep(100 * time.Millisecond)
		client := rpc.NewClient(w.config("n1", nil).RPC, b.self, rpcOf("n2"))
		defer client.Close()
		p := owned(t, three, "n2", second, "n3")
		send := func() {
			err := client.DecideInto(t.Context(), rpc.DefaultTimeout, &rpc.DecideRequest{Hop: 1, Groups: one(check(p, 1, rule(t, 5, time.Hour)))}, new(rpc.DecideReply))
			same(t, "error", err, nil)
		}
		var ofC uint64
		ofB := answered(b, func() { ofC = answered(c, send) })
		same(t, "calls of n2, with the hops 2 and 4", ofB, 2)
		same(t, "calls of n3, with the hop 3", ofC, 1)
	})
}

// Only the groups that have moved are sent again, and each counts once. The calling node does not know
// the new holder yet, so the node that has named it passes the groups on.
func TestRedirectsOnlyMovedGroups(t *testing.T) {
	const (
		old  = "n2:active n3:active n4:active"
		four = "n1:active " + old
	)
	long(t, func(t *testing.T, w *world) {
		b, seenByB := w.node("n2", old)
		c, seenByC := w.node("n3", old)
		e, seenByE := w.node("n4", old)
		w.settle(b, c, e)
		a, seenByA := w.node("n1", three)
		for _, d := range []*testMembers{seenByB, seenByC, seenByE} {
			d.set(view(four))
		}
		time.Sleep(time.Second)
		stays := owned(t, old, "n2", three, "n2", four, "n2 n3")
		moves := owned(t, old, "n4", three, "n2 n1", four, "n4")
		asked := owned(t, old, "n4", three, "n2 n3", four, "n4") // first n2 and then n3 get the group
		r := rule(t, 5, time.Hour)
		groups := [][]leaky.Check{{check(stays, 1, r)}, {check(moves, 2, r)}, {check(stays, 1, r)}, {check(asked, 3, r)}}
		began := time.Now()
		same(t, "with an unknown holder", show(a.Decide(t.Context(), groups, take)), "+4; +4; +3; +4")
		if took := time.Since(began); took > 150*time.Millisecond {
			t.Errorf("took %s, more than a forward timeout and half another", took)
		}
		same(t, "degraded", degraded(a), "")
		seenByA.set(view(four))
		synctest.Wait()
		same(t, "once it knows n4", show(a.Decide(t.Context(), groups, take)), "+2; +3; +1; +3")
		same(t, "held by n2", b.LiveCounts(), 1)
		same(t, "held by n3", c.LiveCounts(), 0)
		same(t, "held by n4", e.LiveCounts(), 2)
		w.settle(a, b, c, e)
	})
}

// Owner and replica have just joined, and know no other node. The calling node must find the holder
// itself.
func TestFindsHolderWhenOwnerAndReplicaHaveJustJoined(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		const four = "n1:active n2:active n3:active n4:active"
		two := w.together(both, "n1", "n2")
		p := uint32(0)
		for ; ; p++ {
			v := view(four)
			owner, _ := v.Owner(p)
			replica, _ := v.Replica(p)
			if now, _ := view(both).Owner(p); now == 1 && owner >= 2 && replica >= 2 {
				break // n2 owns it now, then n3 or n4
			}
		}
		far := one(check(p, 1, rule(t, 9, 300*time.Hour)))
		same(t, "before", show(two[0].Decide(t.Context(), far, take)), "+8")
		w.node("n3", "n3:joining n4:joining")
		w.node("n4", "n3:joining n4:joining")
		two[0].config.Members.(*testMembers).set(view(four))
		synctest.Wait()
		began := time.Now()
		same(t, "through the calling node", show(two[0].Decide(t.Context(), far, take)), "+7")
		within(t, "time of it", time.Since(began), 4*hop, 20*hop)
		same(t, "why", degraded(two[0]), "")
	})
}
