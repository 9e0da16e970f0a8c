package cluster

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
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

// The callers begin while both counts have plenty, and each reaches the nearer one first.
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
