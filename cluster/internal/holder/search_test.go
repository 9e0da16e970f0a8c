package holder

import (
	"testing"
	"time"

	"weir/rpc"
)

// seeJoining gives a node a view in which it alone is active.
func (h *harness) seeJoining(at string, others ...string) {
	pl := &Placement{Owners: []rpc.Node{id(at)}, Replicas: make([]rpc.Node, 1)}
	for _, name := range others {
		pl.Others = append(pl.Others, Member{id(name), Joining})
	}
	h.nodes[at].peers.SetPlacement(h.now, pl)
}

func TestNodesThatStartTogetherOpenAPartitionOnce(t *testing.T) {
	h := newHarness(t, "A", "B", "C")
	h.seeJoining("A", "B", "C")
	h.seeJoining("B", "A", "C")
	h.seeJoining("C", "A", "B")
	h.run(900 * time.Millisecond)
	h.views("A", "B", "C")
	h.run(500 * time.Millisecond)
	h.expectRoles("after the start", "A", 1, "B")
	expect(t, "openings", h.sum.Opened, 1)
	expect(t, "questions", h.sent[askStatus], 2)
}

func TestOwnerWaitsTwoSecondsForAMemberThatStaysJoining(t *testing.T) {
	h := newHarness(t, "A", "B")
	h.seeJoining("A", "B")
	began := h.now
	h.waitFor("A opens the partition", func() bool { return h.holds("A") })
	expect(t, "time until then", time.Duration(h.now-began), 2010*time.Millisecond)
}

func TestJoiningMembersThatComeAndGoDoNotExtendTheWait(t *testing.T) {
	h := newHarness(t, "A", "B", "C")
	for _, joining := range []string{"B", "C", "B", "C"} {
		h.seeJoining("A", joining)
		h.run(500 * time.Millisecond)
	}
	expect(t, "A holds after two seconds", h.holds("A"), false)
	h.seeJoining("A", "B")
	h.run(50 * time.Millisecond)
	expect(t, "A holds a beat later", h.holds("A"), true)
}

func TestOwnerWithASnapshotDoesNotWaitForJoiningMembers(t *testing.T) {
	h := newHarness(t, "A", "B")
	h.nodes["A"].p.Restore(1, 1, 0)
	h.seeJoining("A", "B")
	h.run(100 * time.Millisecond)
	expect(t, "A holds", h.holds("A"), true)
}

func TestCallDoesNotWaitForJoiningMembers(t *testing.T) {
	h := newHarness(t, "A", "B")
	h.seeJoining("A", "B")
	expect(t, "call", h.call("A", Call{}), Route{Action: Decide})
}

// newWaitingOwner returns a cluster in which only D takes itself for the owner. It knows that A is the holder.
func newWaitingOwner(t *testing.T) *harness {
	h := newCluster(t, "B", "C", "D")
	h.view("D", "D", "A", "B", "C")
	h.run(100 * time.Millisecond)
	expect(t, "the holder that D knows", h.nodes["D"].p.holder, id("A"))
	return h
}

func TestOwnerThatKnowsTheHolderAsksOnlyThat(t *testing.T) {
	h := newWaitingOwner(t)
	before := h.sent[askStatus]
	h.run(time.Second)
	expect(t, "questions in a second", h.sent[askStatus]-before, 3)
}

func TestOwnerAsksAllIfTheHolderHasMovedOn(t *testing.T) {
	h := newWaitingOwner(t)
	for _, name := range []string{"A", "B", "C"} {
		h.view(name, "B", "C", "A", "D")
	}
	h.run(3 * time.Second)
	h.expectRoles("after the handover", "B", 2, "C")
	expect(t, "the holder that D knows", h.nodes["D"].p.holder, id("B"))
	expect(t, "openings", h.sum.Opened, 1)
}

func TestCallFindsTheReplicaWhileTheOwnerAsksOnlyTheHolder(t *testing.T) {
	h := newWaitingOwner(t)
	h.hold = answersOf("A")
	h.waitFor("D asks A", func() bool { return h.nodes["D"].p.survey.number != 0 })
	call := Call{}
	call.NoteFailure(id("A"), h.now)
	expect(t, "call", h.call("D", call), Route{Action: Forward, To: id("B")})
}
