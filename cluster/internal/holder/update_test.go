package holder

import (
	"testing"
	"time"

	"weir/leaky"
)

// The result of a merge takes several batches. If the replica took over with some of them and the old lineage,
// their units would count again when the copy is offered to it.
func TestReplicaKeepsItsOldStateUntilAMergeIsComplete(t *testing.T) {
	const counters = 3 * batchWords
	h := newCluster(t, "B", "C")
	rule, _ := leaky.NewRule(leaky.Period, 1000, window)
	for fingerprint := range uint64(counters) {
		h.nodes["C"].p.LocalTable(fingerprint+1, h.now).Apply(leaky.Take, &leaky.Check{Fingerprint: fingerprint + 1, Rule: rule, Cost: 5}, h.now, func(uint64) {})
	}
	units := func(at string) (sum int64) {
		h.nodes[at].p.table.Range(h.now, func(_ uint64, w leaky.Word) bool {
			sum += leaky.TallyUnits(w)
			return true
		})
		return sum
	}
	arrived := 0 // words of the merge, of which B must not get all
	h.lose = func(m packet) bool {
		if m.Kind != update {
			return false
		}
		if arrived > 0 {
			return true
		}
		arrived += len(m.Words)
		return false
	}
	h.run(500 * time.Millisecond)
	expect(t, "units at A and B", [2]int64{units("A"), units("B")}, [2]int64{5 * counters, 0})
	expect(t, "C keeps its decisions", h.nodes["C"].p.local != nil, true)

	h.lose = nil
	h.failOver("A", "B")
	h.views("B", "C")
	h.run(2 * time.Second)
	expect(t, "units at B and C", [2]int64{units("B"), units("C")}, [2]int64{5 * counters, 5 * counters})
}
