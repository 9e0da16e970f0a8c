package cluster

import (
	"testing"
	"time"

	"weir/leaky"
)

// degradedAnswers returns how many of a node's answers about 300 quotas are degraded.
func (f *fleet) degradedAnswers(name string) (n int) {
	for _, check := range f.orgs(leaky.Period, 1000) {
		if f.nodes[name].Decide(f.t.Context(), one(check), atHolder(leaky.Peek))[0].Degraded {
			n++
		}
	}
	return n
}

func TestForgettingAwaitedMembersEndsDegradedAnswersButNotTheLoss(t *testing.T) {
	withFleet(t, 4, func(t *testing.T, f *fleet) {
		const copiesArrive = 20 * time.Second
		f.ask("n1", leaky.Take, f.orgs(leaky.Period, 1000), 600)
		f.stopAll()
		f.up("n1", "n2")
		time.Sleep(copiesArrive)
		lost := f.loss().Partitions
		f.nodes["n1"].Forget(t.Context(), "n3")
		same(t, "degraded while n4 is awaited", f.degradedAnswers("n1"), 54)
		f.nodes["n1"].Forget(t.Context(), "n4")
		same(t, "degraded after both are forgotten", f.degradedAnswers("n1"), 0)
		same(t, "lost partitions", f.loss().Partitions, lost)

		f.stopAll()
		f.up("n1", "n2")
		time.Sleep(copiesArrive)
		same(t, "degraded after another restart", f.degradedAnswers("n1"), 0)
		f.up("n3", "n4")
		f.expect("after they have returned after all", f.orgs(leaky.Period, 1000), 600)
	})
}

// Otherwise the answers after a later loss would stay degraded for the sake of the dismissed member.
func TestDismissedMemberIsNotAwaitedByThePartitions(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		f.stopAll()
		f.up("n1")
		n1 := f.nodes["n1"]
		same(t, "awaited at first", n1.peers.AwaitsMembers(n1.now()), true)
		n1.Dismiss(t.Context())
		same(t, "awaited after the dismissal", n1.peers.AwaitsMembers(n1.now()), false)
	})
}
