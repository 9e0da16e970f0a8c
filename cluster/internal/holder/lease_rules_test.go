package holder

import (
	"testing"

	"weir/rpc"
)

// copyingA has sent the first update to C, which is to replace the replica B.
func copyingA(t *testing.T) *probe { return holderA(t).sees("A", "C").ticks() }

// isAnswered answers the node's last numbered message.
func (n *probe) isAnswered(from string, kind rpc.MessageKind) *probe {
	return n.gets(from, kind, n.p.epoch, n.p.number)
}

// completesCopyAt answers the first update to the next replica, the revocation of the old one, and the last update.
func (n *probe) completesCopyAt(next, old string) *probe {
	return n.isAnswered(next, updateReceived).isAnswered(old, replicaRevoked).isAnswered(next, updateReceived)
}

func TestOnlyTheAnswerToTheLatestRevocationAllowsANewReplica(t *testing.T) {
	a := copyingA(t).gets("B", replicaRevoked, 1, 0).isAnswered("C", updateReceived).sends("revokeReplica to B")
	a.gets("B", replicaRevoked, 1, a.p.number-1).sends("")
	a.isAnswered("B", replicaRevoked).sends("update to C")
}

func TestCopyThatMayBeTheReplicaIsNotAbandoned(t *testing.T) {
	a := copyingA(t).isAnswered("C", updateReceived).isAnswered("B", replicaRevoked)
	a.sees("A", "D").ticks().sends("")
}

func TestCopyThatTheViewNoLongerWantsIsAbandoned(t *testing.T) {
	copyingA(t).sees("A", "D").ticks().sends("update to D")
	copyingA(t).sees("A", "B").ticks().sends("dropCopy to C")
}

func TestRevokedReplicaIsBuiltAnew(t *testing.T) {
	a := copyingA(t).isAnswered("C", updateReceived)
	a.sees("A", "B").ticks().sends("update to B").isAnswered("B", updateReceived).sends("update to B")
}

func TestMissingCopyIsBuiltAnew(t *testing.T) {
	copyingA(t).gets("C", copyMissing, 1, fresh).sends("").isAnswered("C", copyMissing).sends("update to C")
	a := holderA(t)
	a.h.take("A", 1, 1)
	a.ticks().isAnswered("B", copyMissing)
	expect(t, "unreplicated", a.p.Status(a.h.now).Unreplicated, true)
}

func TestUnreachableNodeDoesNotHoldUpTheNextReplica(t *testing.T) {
	a := copyingA(t).isAnswered("C", updateReceived).isAnswered("B", replicaRevoked)
	a.misses("C").waits(unreachableAfter)
	expect(t, "the next replica", a.p.lease.next.to, id("B"))
}

func TestOldCopyStaysUntilAnotherDiskMayHaveTheNewOne(t *testing.T) {
	a := copyingA(t)
	a.p.KeepChangeLog(false)
	a.waits(Beat).completesCopyAt("C", "B").waits(KeepCleared - Beat).sends("")
	a.waits(Beat).sends("dropCopy to B")
}

func TestReplicaInTheHoldersZoneIsReplacedWhileTheOwnerIsUnreachable(t *testing.T) {
	a := holderA(t).misses("D").waits(unreachableAfter).sees("D", "B")
	view := *a.p.peers.Placement()
	view.SameZone = []rpc.Node{id("B")}
	a.p.peers.SetPlacement(a.h.now, &view)
	a.ticks().sends("update to C")
}

func TestOnlyTheAnswerToTheLastUpdateCompletesAReplica(t *testing.T) {
	a := copyingA(t).isAnswered("C", updateReceived).isAnswered("B", replicaRevoked)
	a.gets("C", updateReceived, 1, a.p.number-2)
	expect(t, "unreplicated", a.p.Status(a.h.now).Unreplicated, true)
}

func TestReplicaIsNotRevokedUntilTheNextHasCaughtUp(t *testing.T) {
	a := copyingA(t)
	for key := range uint64(rpc.MaxWords + 1) {
		a.h.take("A", key+1, 1)
	}
	expect(t, "revocation", a.isAnswered("C", updateReceived).p.lease.replica.revocation, 0)
}

func TestRetiredHolderSendsItsLastChangesAtOnceWhileCallsWait(t *testing.T) {
	a := holderA(t)
	a.h.take("A", 1, 1)
	a.ticks().h.take("A", 2, 1)
	a.p.Retire(a.h.now, &Out{})
	a.isAnswered("B", updateReceived).sends("update to B").isCalled()
	expect(t, "waiting calls", len(a.p.waiting), 1)
	expect(t, "waiting calls in the end", len(a.isAnswered("B", updateReceived).p.waiting), 0)
}

func TestCallWaitsAtARetiredHolderUntilTheReplicaHasTheLastBatch(t *testing.T) {
	a := holderA(t)
	a.h.take("A", 1, 1)
	a.ticks().h.take("A", 2, 1)
	a.p.Retire(a.h.now, &Out{})
	expect(t, "waiting calls", len(a.isCalled().isAnswered("B", updateReceived).p.waiting), 1)
}

func TestReplicaNeverNamesItsFormerHolderToItself(t *testing.T) {
	b := replicaB(t)
	var out Out
	b.p.Receive(b.h.now, id("A"), &rpc.Message{Kind: askCopyNeeded, Epoch: 1}, &out)
	expect(t, "the holder that B names", out.Messages[0].Node, rpc.Node{})
}

func TestOnlyALeavingHolderGrantsToASlowOwner(t *testing.T) {
	a := holderA(t)
	end := a.h.now + int64(evidenceFor)
	a.p.peers.contacts[id("B")].lateness = lateness{lateUntil: end, timeouts: minTimeouts, timeoutsUntil: end}
	a.sees("B", "A").ticks().sends("")
	a.h.leave("A")
	a.ticks().sends("offerLease to B")
}

func TestHolderOpensItsJournalWhileAMemberIsMissing(t *testing.T) {
	expect(t, "open", holderA(t).misses("D").p.lineage.Journal.IsOpen(), true)
}

func TestHolderMergesItsLocalDecisions(t *testing.T) {
	a := holderA(t)
	a.h.takeLocally("A", 1, 3)
	expect(t, "units", a.ticks().h.units("A", 1), 3)
}
