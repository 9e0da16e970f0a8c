package holder

import (
	"testing"

	"weir/rpc"
)

func TestContestedPartitionIsNotIdle(t *testing.T) {
	b := replicaB(t).sees("B", "C")
	call := Call{Hop: 1}
	call.NoteFailure(id("A"), b.h.now)
	b.h.route("B", &call)
	b.isAnswered("C", updateReceived).isAnswered("C", updateReceived).isIdle(false)
	b.waits(holdOff).isIdle(true)
}

func TestHolderIsNotIdleUntilItsReplicaHasAllChanges(t *testing.T) {
	a := holderA(t).isIdle(true)
	a.h.take("A", 1, 1)
	a.isIdle(false).ticks().isIdle(false).isAnswered("B", updateReceived).isIdle(true)
}

func TestHolderIsNotIdleUntilObsoleteCopiesAreDropped(t *testing.T) {
	holderA(t).gets("C", askCopyNeeded, 1, 0).isIdle(false).isAnswered("C", copyDropped).isIdle(true)
}

func TestHolderIsNotIdleWhileItsJournalIsDue(t *testing.T) {
	a := holderA(t).misses("D")
	a.isAnswered("B", updateReceived).isIdle(true)
	a.p.journaling.unreplicated = true
	a.isIdle(false)
}

func TestNewViewPauseOrLocalDecisionEndsIdleness(t *testing.T) {
	bystanderC(t).isIdle(true).sees("A", "D").isIdle(false)
	replicaB(t).isIdle(true).pauses().isIdle(false)
	holderA(t).pauses().isCalled().isIdle(false)
	c := bystanderC(t)
	c.h.takeLocally("C", 1, 1)
	c.isIdle(false)
}

func TestPartitionIsBusyWhileItAwaitsAnAnswer(t *testing.T) {
	for what, n := range map[string]*probe{"grant": grantingA(t), "copy": copyingA(t), "merge": mergingA(t), "survey": searchingC(t)} {
		expect(t, "busy with a "+what, n.p.Busy(), true)
	}
}

func TestHolderIsNotIdleWhileACopyArrives(t *testing.T) {
	a := holderA(t)
	a.p.lease.arrival(id("C"), 7)
	a.isIdle(false)
}

func TestOwnerWithoutTheLeaseIsNotIdle(t *testing.T) {
	b := replicaB(t).sees("B", "A")
	b.p.learnedAt = b.h.now // so that it starts no survey
	b.ticks().isIdle(false)
}

func TestHolderIsNotIdleWhileItsReplicaIsRevokedOrOwesAnAnswer(t *testing.T) {
	revoked, owing := holderA(t), holderA(t)
	revoked.p.lease.replica.revocation = fresh
	revoked.isIdle(false)
	owing.p.lease.replica.inFlight = fresh
	owing.isIdle(false)
}

// A's messages arrive, but it answers no heartbeat. So it may soon choose another replica, whatever it has just said.
func TestReplicaIsNotIdleWhileItsHolderIsUnreachable(t *testing.T) {
	b := replicaB(t)
	b.h.hold = func(m packet) bool { return m.from == "A" && m.Kind == pong }
	b.waits(unreachableAfter+Beat).is(roleReplica, 1, "A")
	b.receives("A", rpc.Message{Kind: currentHolder, Flags: flagReplica, Epoch: 1, Node: id("A"), Number: b.p.inquiry.number})
	expect(t, "confirmation after the answer", b.p.confirmedAtPause, uint64(1))
	b.isIdle(false).ticks()
	expect(t, "confirmation after a tick", b.p.confirmedAtPause, uint64(0))
}
