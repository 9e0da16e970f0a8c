package holder

import (
	"testing"

	"weir/rpc"
)

func TestReplicaOfANewHolderCorrectsTheOldOneAndStoresNothing(t *testing.T) {
	replicaB(t).gets("C", update, 3, fresh).is(roleCopy, 3, "C").sends("notHolder to A, copyMissing to C")
}

func TestUpdateOfAWorseClaimIsRefused(t *testing.T) {
	bystanderC(t).hears("D", currentHolder, 1, "D").gets("A", update, 1, fresh).sends("notHolder to A")
}

func TestUpdateThatDoesNotFitTheCopyIsNotAcknowledged(t *testing.T) {
	m := rpc.Message{Kind: update, Epoch: 1, Number: fresh, Stamp: rpc.Stamp{Lineage: 7, Number: 1}}
	replicaB(t).receives("A", m).sends("copyMissing to A")
}

func TestLateUpdateDoesNotUndoARevocation(t *testing.T) {
	b := revokedB(t)
	b.receives("A", rpc.Message{Kind: update, Flags: flagReplica, Epoch: 1, Number: fresh - 1, Stamp: b.p.stamp()}).is(roleCopy, 1, "A")
}

func TestLateUpdateDoesNotBringADroppedCopyBack(t *testing.T) {
	b := replicaB(t).gets("C", dropCopy, 3, fresh).sends("copyDropped to C")
	expect(t, "B has a history", b.p.lineage.Known(), false)
	b.receives("C", rpc.Message{Kind: update, Flags: flagNewCopy, Epoch: 3, Number: fresh - 1}).is(roleNone, 3, "C")
}

func TestDroppedCopyNeitherConfirmsItsHolderNorReturnsByARevocation(t *testing.T) {
	b := replicaB(t).gets("A", dropCopy, 1, fresh)
	b.gets("A", askStillHolder, 1, 1).sends("copyMissing to A")
	b.gets("A", revokeReplica, 1, fresh+1).is(roleNone, 1, "A")
}

func TestFormerHolderCannotRevokeOrDropAReplica(t *testing.T) {
	replicaB(t).gets("C", revokeReplica, 1, fresh).gets("C", dropCopy, 0, fresh).is(roleReplica, 1, "A")
}

func TestHolderNeverDropsItsCopy(t *testing.T) {
	holderA(t).gets("B", dropCopy, 3, fresh).is(roleHolder, 1, "A")
}

func TestCopyIsNeitherDroppedNorReplacedBeforeItIsMerged(t *testing.T) {
	mergingA(t).gets("B", dropCopy, 3, fresh).is(roleCopy, 3, "B")
	mergingA(t).receives("B", rpc.Message{Kind: update, Flags: flagNewCopy, Epoch: 3, Number: fresh}).sends("")
	replicaB(t).receives("C", rpc.Message{Kind: dropCopy, Epoch: 3, Number: 1, Stamp: rpc.Stamp{Lineage: 7}}).sends("mergeCounts to C")
}

func TestUnmergedCopyFollowsTheLease(t *testing.T) {
	mergingA(t).gets("C", update, 4, 1).sends("mergeCounts to C")
	mergingA(t).hears("B", currentHolder, 4, "C").sends("mergeCounts to C")
	mergingA(t).hears("B", notHolder, 4, "C").sends("mergeCounts to C")
	mergingA(t).waits(newsLifetime+Beat).finds("B", roleGranting, 4, "C").sends("askStatus to C, mergeCounts to C")
}

func TestStaleNewsDoesNotRedirectAMerge(t *testing.T) {
	mergingA(t).hears("C", currentHolder, 2, "C").hears("C", currentHolder, 4, "A").is(roleCopy, 3, "B")
}

func TestHolderAdoptsTheHigherEpochByWhichOthersKnowIt(t *testing.T) {
	holderA(t).hears("B", notHolder, 4, "A").is(roleHolder, 4, "A")
}

func TestHolderOutbidsABetterClaimOnlyIfBothNodesTakeItsHolderForGone(t *testing.T) {
	earlierRun := rpc.Node{Name: "A", Boot: 7}
	holderA(t).receives("B", rpc.Message{Kind: notHolder, Flags: flagHolderGone, Epoch: 3}).is(roleHolder, 4, "A")
	holderA(t).receives("B", rpc.Message{Kind: notHolder, Flags: flagHolderGone, Epoch: 3, Node: earlierRun}).is(roleHolder, 4, "A")
	holderA(t).receives("B", rpc.Message{Kind: notHolder, Flags: flagHolderGone, Epoch: 3, Node: id("C")}).is(roleCopy, 3, "C")
}
