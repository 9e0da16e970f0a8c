package cluster

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/shard"
)

// Half of the callers need two counts of different owners, the others only one of them. Who
// gets only a part gives it back, so both counts have the admitted calls and no more.
func TestTakeAllRefundsWhatItCannotComplete(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(three, "n1", "n2", "n3")
		narrow, wide := check(owned(t, three, "n1 n2"), 1, rule(t, 5, 300*time.Hour)), check(owned(t, three, "n2 n3"), 2, rule(t, 8, 300*time.Hour))
		var pairs, singles atomic.Int64
		var callers sync.WaitGroup
		for i := range 30 {
			callers.Go(func() {
				groups, admitted := [][]leaky.Check{{wide}, {narrow}}, &pairs
				if i%2 == 0 {
					time.Sleep(time.Duration(i) * hop / 5)
					groups, admitted = groups[:1], &singles
				}
				if _, taken := nodes[i%3].TakeAll(t.Context(), groups); taken {
					admitted.Add(1)
				}
			})
		}
		callers.Wait()
		undone := int64(0)
		for _, n := range nodes {
			undone += n.Stats().Undone.Load()
		}
		if undone == 0 || pairs.Load() == 0 {
			t.Errorf("%d checks were refunded, %d pairs admitted; the test shows nothing", undone, pairs.Load())
		}
		left := nodes[0].Decide(t.Context(), [][]leaky.Check{{wide}, {narrow}}, peek)
		same(t, "left of the wide one", left[0].Results[0].Remaining, 8-pairs.Load()-singles.Load())
		same(t, "left of the narrow one", left[1].Results[0].Remaining, 5-pairs.Load())
	})
}

// The callers begin while both counts are less than half full, and each reaches the nearer one first.
func TestRaceForTwoLargeBucketsAdmitsTheLimit(t *testing.T) {
	for _, count := range []int{100, 130, 400} {
		virtually(t, func(t *testing.T, w *world) {
			nodes, r := w.together(three, "n1", "n2", "n3"), rule(t, 100, 300*time.Hour)
			groups := [][]leaky.Check{{check(owned(t, three, "n1 n2"), 2, r)}, {check(owned(t, three, "n2 n3"), 4, r)}}
			var admitted atomic.Int64
			var callers sync.WaitGroup
			for i := range count {
				callers.Go(func() {
					if _, taken := nodes[i%3].TakeAll(t.Context(), groups); taken {
						admitted.Add(1)
					}
				})
			}
			callers.Wait()
			same(t, "admitted", admitted.Load(), 100)
			for _, left := range nodes[0].Decide(t.Context(), groups, peek) {
				same(t, "left", left.Results[0].Remaining, 0)
			}
		})
	}
}

// kindRule returns a rule of any kind.
func kindRule(t *testing.T, kind leaky.Kind, limit int64, window time.Duration) leaky.Rule {
	t.Helper()
	r, err := leaky.NewRule(kind, limit, window)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// If one check of a group refuses, no count is charged. A check with PeekOnly can refuse, but is never
// charged.
func TestGroupTakesAllOrNothing(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		whole := atHolder(leaky.TakeAll)
		for i, n := range w.together(three, "n1", "n2", "n3") {
			p := owned(t, three, "n2 n3")
			of := func(key uint64, kind leaky.Kind, limit int64) leaky.Check {
				return check(p, uint64(i)*10+key, kindRule(t, kind, limit, 300*time.Hour))
			}
			wide, narrow := of(1, leaky.Bucket, 9), of(2, leaky.Cooldown, 1)
			lockout := of(3, leaky.Lockout, 2)
			peeked := lockout
			peeked.PeekOnly = true
			decide := func(round txn.Round, checks ...leaky.Check) string {
				return show(n.Decide(t.Context(), one(checks...), round))
			}
			same(t, "all", decide(whole, wide, peeked, narrow), "+8 +2 +0")
			same(t, "the last refuses", decide(whole, wide, peeked, narrow), "+8 +2 -0")
			same(t, "nothing was taken", decide(peek, wide, lockout, narrow), "+8 +2 -0")
			same(t, "failures", decide(take, lockout), "+1")
			same(t, "failures", decide(take, lockout), "+0")
			same(t, "locked", decide(whole, wide, peeked), "+8 -0")
			same(t, "one by one the first is charged", decide(take, wide, peeked), "+7 -0")
			same(t, "refunded", decide(refund, lockout, narrow), "+1 +1")
			same(t, "open again", decide(whole, wide, peeked, narrow), "+6 +1 +0")
		}
	})
}

// The last check finds no capacity on the node. The group refunds the earlier checks, except the check with Shadow, which has
// spent nothing.
func TestGroupIsRefundedWithoutRoom(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		room := shard.NewRoom(2)
		room.SetOnFull(shard.Refuse)
		n, _ := w.node("n1", "n1:active", func(c *Config) { c.Room = room })
		w.settle(n)
		once := rule(t, 1, 300*time.Hour)
		tried := check(1, 2, once)
		same(t, "used up", show(n.Decide(t.Context(), one(tried), take)), "+0")
		tried.Shadow = true
		group := one(tried, check(1, 4, once), check(1, 6, once))
		same(t, "room for one more", show(n.Decide(t.Context(), group, atHolder(leaky.TakeAll))), "+0 +1 -1")
		tried.Shadow = false
		same(t, "still used up", show(n.Decide(t.Context(), one(tried), take)), "-0")
	})
}
