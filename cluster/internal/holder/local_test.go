package holder

import (
	"testing"
	"time"

	"weir/leaky"
)

// takeLocally takes units of a key at a node that is not the holder.
func (h *harness) takeLocally(at string, fingerprint uint64, units int64) {
	h.nodes[at].p.LocalTable(fingerprint, h.now).Apply(leaky.Take, checkOf(fingerprint, units), h.now, func(uint64) {})
}

// C cannot reach the holder and decides by itself. The holder gets these decisions later, however
// many messages are lost.
func TestLocalDecisionsReachTheHolder(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 2, 6)
	h.lose = func(m packet) bool { return m.from == "C" || m.to == "C" }
	h.run(time.Second)
	h.takeLocally("C", 1, 3)
	h.takeLocally("C", 2, 1)
	h.run(time.Second) // A is silent, so C sends nothing
	expect(t, "messages to merge", h.sent[mergeCounts], 0)
	lost := 0
	h.lose = func(m packet) bool {
		if m.Kind == mergeCounts {
			lost++
		}
		return m.Kind == mergeCounts && lost <= 2 || m.Kind == mergeReceived && lost == 3
	}
	h.waitFor("the merge is sent", func() bool { return lost == 1 })
	h.takeLocally("C", 1, 2)
	h.waitFor("the merge is complete", func() bool { return h.nodes["C"].p.local == nil })
	expect(t, "messages to merge", h.sent[mergeCounts], 5) // two of them and an answer were lost, and one has the later take
	h.run(200 * time.Millisecond)
	h.expectRoles("unchanged", "A", 1, "B")
	for _, name := range []string{"A", "B"} {
		expect(t, name+": key 1, decided at C", h.units(name, 1), 5)
		expect(t, name+": key 2, the higher count", h.units(name, 2), 6)
	}
	expect(t, "C has no data", h.nodes["C"].p.Status(h.now).Empty, true)
}

func TestLocalDecisionsDuringTheMergeReachTheHolder(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.hold = func(m packet) bool { return m.Kind == mergeReceived }
	h.takeLocally("C", 1, 3)
	h.waitFor("the merge is sent", func() bool { return len(h.held) == 1 })
	h.takeLocally("C", 1, 4)
	h.deliverHeld()
	h.run(100 * time.Millisecond)
	expect(t, "units at A", h.units("A", 1), 7)
	expect(t, "C has no data", h.nodes["C"].p.Status(h.now).Empty, true)
}

func TestNewHolderMergesItsLocalDecisions(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 2)
	h.run(100 * time.Millisecond)
	h.nodes["A"].down = true
	h.takeLocally("B", 1, 3)
	h.takeLocally("B", 2, 1)
	h.run(150 * time.Millisecond)
	expect(t, "call at B", h.call("B", Call{Hop: 1, Failed: id("A")}).Action, Decide)
	expect(t, "units of key 1 at B", h.units("B", 1), 5)
	expect(t, "units of key 2 at B", h.units("B", 2), 1)
	h.view("B", "B", "C")
	h.view("C", "B", "C")
	h.run(500 * time.Millisecond)
	h.expectRoles("C is the replica", "B", 3, "C")
	expect(t, "units at C", h.units("C", 1), 5)
	expect(t, "units at C", h.units("C", 2), 1)
	expect(t, "B has no local decisions", h.nodes["B"].p.local == nil, true)
}

// A holder that was paused decides by itself while it cannot ask whether it still is the holder.
func TestResumedHolderMergesItsLocalDecisions(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.lose = func(m packet) bool { return m.from == "A" || m.to == "A" }
	h.now += 300 * ms
	c := &Call{}
	h.route("A", c)
	expect(t, "A decides", h.nodes["A"].p.Decides(h.now), false)
	h.takeLocally("A", 1, 4)
	h.lose = nil
	h.waitFor("A is confirmed", func() bool { return h.nodes["A"].p.Decides(h.now) })
	expect(t, "units at A", h.units("A", 1), 4)
	h.run(100 * time.Millisecond)
	expect(t, "units at B", h.units("B", 1), 4)
}

// The first node opens the partition with its snapshot. The snapshot of the second is merged into
// it.
func TestSnapshotsAreMerged(t *testing.T) {
	h := newHarness(t, "A")
	restore := func(at string, units int64) {
		h.nodes[at].p.Restore(1, leaky.Word(h.now+units*int64(time.Hour)), h.now)
	}
	restore("A", 3)
	h.views("A", "")
	h.run(100 * time.Millisecond)
	expect(t, "units at A", h.units("A", 1), 3)
	h.add("B")
	restore("B", 8)
	h.views("A", "B")
	h.run(time.Second)
	h.expectRoles("A is the holder", "A", 1, "B")
	expect(t, "units at A, with the snapshot of B", h.units("A", 1), 8)
	expect(t, "units at the replica", h.units("B", 1), 8)
}

func TestSnapshotOfAnyNodeReachesTheHolder(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 4)
	h.take("A", 2, 4)
	h.add("D")
	for fingerprint, units := range map[uint64]int64{1: 7, 2: 1, 3: 2} {
		h.nodes["D"].p.Restore(fingerprint, leaky.Word(h.now+units*int64(time.Hour)), h.now)
	}
	expect(t, "D is the holder", h.holds("D"), false)
	h.views("A", "B", "C", "D")
	h.run(time.Second) // D does not know the holder, so it asks the owner
	h.expectRoles("unchanged", "A", 1, "B")
	expect(t, "role of D", h.nodes["D"].p.role, roleNone)
	for _, name := range []string{"A", "B"} {
		expect(t, name+": key 1, higher in the snapshot", h.units(name, 1), 7)
		expect(t, name+": key 2, lower in the snapshot", h.units(name, 2), 4)
		expect(t, name+": key 3, only in the snapshot", h.units(name, 3), 2)
	}
}

// A snapshot can expire before the node has joined. Its copy must not stay: a leaving node waits
// until it has none.
func TestExpiredSnapshotIsDropped(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.add("D")
	h.nodes["D"].p.Restore(1, leaky.Word(h.now+10*ms), h.now)
	h.now += 20 * ms
	h.views("A", "B", "C", "D")
	h.run(time.Second)
	expect(t, "role of D", h.nodes["D"].p.role, roleNone)
	h.expectRoles("unchanged", "A", 1, "B")
}

// C's first copy breaks off between the two words of a fixed count.
func TestLocalDecisionsOnAnUnfinishedCopyEraseNoUnits(t *testing.T) {
	h := newCluster(t, "B", "C")
	a, c := h.nodes["A"].p, h.nodes["C"].p
	rule, err := leaky.NewRule(leaky.Fixed, 100, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	check := func(cost int64) *leaky.Check { return &leaky.Check{Fingerprint: 2, Rule: rule, Cost: cost} }
	a.Apply(leaky.Take, check(60), h.now)
	c.beginCopy()
	c.table.Set(2, a.table.Get(2), h.now)
	c.ApplyAlone(leaky.Take, check(1), h.now)
	h.run(time.Second)
	expect(t, "units at A", rule.Used(a.Apply(leaky.Peek, check(0), h.now)), 61)
}
