package holder

import (
	"testing"
	"time"

	"weir/rpc"
)

// A caller could not reach the holder, but the replica can.
func TestReplicaTakesOverFromASilentHolderOnly(t *testing.T) {
	h := newCluster(t, "B", "C")
	expect(t, "call at B", h.call("B", Call{Hop: 1, Failed: id("A")}), Route{Action: Forward, To: id("A")})
	h.expectRoles("unchanged", "A", 1, "B")
	h.nodes["A"].down = true
	expect(t, "call while A was active lately", h.call("B", Call{Hop: 1, Failed: id("A")}).Action, Forward)
	h.run(150 * time.Millisecond)
	expect(t, "call after A was silent", h.call("B", Call{Hop: 1, Failed: id("A")}), Route{Action: Decide, Degraded: true})
	h.expectRoles("B has taken over", "B", 3, "")
}

// The node that does not answer may be the holder.
func TestUnansweredSurveyOpensNothing(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.add("J")
	h.lose = func(m packet) bool { return m.from == "A" || m.to == "A" }
	h.view("J", "J", "B", "C", "A")
	h.nodes["B"].p.drop() // so that only A knows the partition
	h.nodes["B"].p.holder, h.nodes["C"].p.holder = rpc.Node{}, rpc.Node{}
	expect(t, "call at J", h.call("J", Call{}).Action, Fail)
	h.run(5 * time.Second)
	expect(t, "J is the holder", h.holds("J"), false)
	h.lose = nil
	h.run(500 * time.Millisecond)
	expect(t, "call at J", h.call("J", Call{}), Route{Action: Forward, To: id("A")})
}

// Each side of a network split has a holder. Afterwards one of them goes on, with the counts of
// both.
func TestTwoHoldersMergeAfterASplit(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.lose = func(m packet) bool { return (m.from == "A") != (m.to == "A") }
	h.run(200 * time.Millisecond)
	h.view("A", "A", "")
	h.view("B", "B", "C")
	h.view("C", "B", "C")
	h.run(time.Second)
	expect(t, "A is the holder", h.holds("A"), true)
	expect(t, "B is the holder", h.holds("B"), true)
	h.take("A", 1, 5)
	h.take("A", 2, 1)
	h.take("B", 1, 3)
	h.take("B", 3, 2)
	h.lose = nil
	h.views("A", "B", "C")
	h.run(2 * time.Second)
	h.expectRoles("after the split", "A", 4, "B")
	expect(t, "the higher count", h.units("A", 1), 5)
	expect(t, "units that only A knew", h.units("A", 2), 1)
	expect(t, "units that only B knew", h.units("A", 3), 2)
}

// C is the new replica, but its answer is lost, and the holder fails.
func TestOnlyTheNewReplicaTakesOver(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 5)
	h.run(100 * time.Millisecond)
	h.lose = func(m packet) bool {
		return m.Kind == updateReceived && m.from == "C" && h.nodes["C"].p.role == roleReplica
	}
	h.views("A", "C", "B")
	h.run(60 * time.Millisecond)
	h.expectRoles("C is the replica, unknown to A", "A", 1, "C")
	h.nodes["A"].down = true
	h.lose = nil
	h.run(150 * time.Millisecond)
	expect(t, "call at B", h.call("B", Call{Hop: 1, Failed: id("A")}), Route{Action: Forward, To: id("C")})
	expect(t, "call at C", h.call("C", Call{Hop: 2, Failed: id("A")}).Action, Decide)
	h.expectRoles("C is the only holder", "C", 3, "")
	expect(t, "takeovers", len(h.sum.TakenFrom), 1)
	expect(t, "units known", h.units("C", 1), 5)
}

// The holder and its replica cannot reach each other, so both decide. When the holder learns of the
// other one, it steps down.
func TestReplacedHolderSendsWhatTheNewOneLacks(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 4)
	h.take("A", 3, 9)
	h.run(100 * time.Millisecond)
	h.lose = func(m packet) bool { return m.from == "A" && m.to == "B" || m.from == "B" && m.to == "A" }
	h.take("A", 1, 2)
	h.take("A", 2, 1)
	h.run(150 * time.Millisecond)
	expect(t, "call at B after A was silent", h.call("B", Call{Hop: 1, Failed: id("A")}), Route{Action: Decide, Degraded: true})
	began := h.now
	h.take("B", 1, 3)
	expect(t, "A is the holder too", h.holds("A"), true)
	h.lose = nil
	h.waitFor("A has stepped down", func() bool { return !h.holds("A") })
	h.expectRoles("A has stepped down", "B", 3, "")
	expect(t, "time with two holders", time.Duration(h.now-began), 100*time.Millisecond) // B's first update was lost
	expect(t, "key 1, the higher of 6 and 7", h.units("B", 1), 7)
	expect(t, "key 2, known to A", h.units("B", 2), 1)
	expect(t, "key 3, known to both", h.units("B", 3), 9)
	h.run(300 * time.Millisecond) // A gets nothing back for 500 ms
	expect(t, "B is the holder", h.holds("B"), true)
	h.run(200 * time.Millisecond)
	h.expectRoles("A is the holder again", "A", 4, "B")
	expect(t, "key 1", h.units("A", 1), 7)
}

// It has the only copy, so it takes over and hands the partition on.
func TestLeavingReplicaTakesOver(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 5)
	h.run(100 * time.Millisecond)
	h.leave("B")
	h.nodes["A"].down = true
	h.view("C", "C", "", "B")
	h.view("B", "C", "", "B")
	h.leave("B")
	h.run(500 * time.Millisecond)
	h.expectRoles("C is the holder", "C", 4, "B")
	expect(t, "units known", h.units("C", 1), 5)
	expect(t, "takeovers", len(h.sum.TakenFrom), 1)
	expect(t, "partitions opened", h.sum.Opened, 1)
}

// C could not reach the holder, and becomes its replica while a call waits for a survey.
func TestNewReplicaIgnoresEarlierFailures(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.run(200 * time.Millisecond) // all have exchanged heartbeats
	h.lose = func(m packet) bool { return m.Kind == statusReply }
	c := &Call{Hop: 1}
	c.NoteFailure(id("A"), h.now)
	expect(t, "call at C", h.route("C", c).Action, Wait)
	h.views("A", "C", "B")
	h.run(100 * time.Millisecond)
	h.expectRoles("C is the replica of A", "A", 1, "C")
}

// A node that is about to stop leaves its partitions to its replicas. It sends nothing without need,
// and does not wait for a replica that is lost.
func TestRetiredHolderIsSoonDone(t *testing.T) {
	h := newCluster(t, "B", "C")
	h.take("A", 1, 3)
	h.run(100 * time.Millisecond)
	before := h.sent[update]
	h.step("A", func(n *member, out *Out) { n.p.Retire(h.now, out) })
	h.deliver()
	expect(t, "updates", h.sent[update]-before, 0)
	h.nodes["A"].p.change(1, 1, false)
	h.lose = func(packet) bool { return true }
	began := h.now
	expect(t, "call at A", h.call("A", Call{}).Action, Fail)
	expect(t, "time until the call fails", time.Duration(h.now-began), 80*time.Millisecond)
}
