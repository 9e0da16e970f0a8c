package holder

import (
	"testing"

	"weir/rpc"
)

// searchingC has become the owner, and asks all nodes for the holder.
func searchingC(t *testing.T) *probe { return bystanderC(t).sees("C", "D").ticks() }

// doubtingB has asked A whether that is the holder.
func doubtingB(t *testing.T) *probe { return replicaB(t).hears("C", suggestTakeover, 1, "A") }

func TestNothingOpensWhileANamedHolderHasNoRoute(t *testing.T) {
	searchingC(t).findsNothingAt("A", "B").finds("D", roleNone, 1, "E").is(roleNone, 0, "")
}

func TestSurveyAwaitsANamedHolderThatSeemsToBeJoining(t *testing.T) {
	c := bystanderC(t)
	others := []Member{{id("A"), Joining}, {id("B"), Active}}
	c.p.peers.SetPlacement(c.h.now, &Placement{Others: others, Owners: []rpc.Node{id("C")}, Replicas: []rpc.Node{id("B")}})
	c.isCalled().finds("B", roleNone, 1, "A").sends("askStatus to A")
	c.waits(Beat).is(roleNone, 1, "A")
}

func TestSurveyDoesNotAwaitAHolderThatHasRestarted(t *testing.T) {
	searchingC(t).findsNothingAt("A", "B").finds("D", roleNone|flagReplaced, 1, "E").is(roleHolder, 2, "C")
}

func TestNothingOpensWhileAGrantIsUnderWay(t *testing.T) {
	searchingC(t).findsNothingAt("B", "D").finds("A", roleGranting, 2, "C").is(roleNone, 0, "")
}

func TestNothingOpensWhileAHolderWithAWorseClaimDecides(t *testing.T) {
	c := searchingC(t).hears("D", currentHolder, 5, "E")
	c.findsNothingAt("B", "D").finds("A", roleHolder, 1, "A").is(roleNone, 5, "E").forwardsTo("A")
}

func TestOnlyANodeThatWasTheOwnerThroughoutItsSurveyOpens(t *testing.T) {
	searchingC(t).sees("D", "C").findsNothingAt("A", "B", "D").is(roleNone, 0, "")
	bystanderC(t).sees("", "").isCalled().sees("C", "D").findsNothingAt("A", "B", "D").is(roleNone, 0, "")
}

func TestOwnerThatHasAnsweredARivalOpensNothing(t *testing.T) {
	c := searchingC(t).receives("D", rpc.Message{Kind: askStatus, Flags: flagMayOpen, Number: 1}).sends("statusReply to D")
	c.findsNothingAt("A", "B", "D").is(roleNone, 0, "")
}

func TestSearchingOwnerAnswersNodesThatAreNoRivals(t *testing.T) {
	searchingC(t).gets("A", askStatus, 0, 1).sends("statusReply to A")
}

func TestLeavingNodeOpensNothingWhileOthersMayHold(t *testing.T) {
	c := bystanderC(t).sees("", "")
	c.h.leave("C")
	c.isCalled().is(roleNone, 0, "")
}

func TestOwnerCollectsCopiesBeforeItOpens(t *testing.T) {
	searchingC(t).findsNothingAt("A", "B").finds("D", roleCopy, 1, "").is(roleRecovering, 2, "C").sends("askCounts to D")
}

func TestOwnerAsksTheNewestReplicaToTakeOver(t *testing.T) {
	c := searchingC(t).findsNothingAt("A").finds("B", roleReplica, 3, "A").finds("D", roleReplica, 1, "A")
	c.sends("suggestTakeover to B").forwardsTo("B")
}

func TestSurveyEndsWithTheHoldersAnswer(t *testing.T) {
	c := searchingC(t).isCalled().finds("A", roleHolder, 1, "A").is(roleNone, 1, "A")
	expect(t, "waiting calls", len(c.p.waiting), 0)
}

func TestOnlyAPartitionThatHadAHolderOpensAsLost(t *testing.T) {
	expect(t, "lost without one", searchingC(t).findsNothingAt("A", "B", "D").p.lineage.Lost(), false)
	expect(t, "lost with one", searchingC(t).findsNothingAt("A", "B").finds("D", roleNone, 1, "").p.lineage.Lost(), true)
}

func TestSurveyTellsTheOwnerThatMembersWereLost(t *testing.T) {
	h := newHarness(t, "A", "B")
	h.nodes["B"].peers.learnBreak(h.now, 0)
	h.views("A", "B")
	h.run(Beat)
	expect(t, "lost", h.nodes["A"].p.lineage.Lost(), true)
}

func TestOnlyTheReplicaOfTheNamedHolderFollowsASuggestion(t *testing.T) {
	revokedB(t).misses("A").hears("C", suggestTakeover, 1, "A").is(roleCopy, 1, "A")
	b := replicaB(t).misses("A")
	b.hears("C", suggestTakeover, 0, "A").hears("C", suggestTakeover, 1, "D").is(roleReplica, 1, "A")
	b.hears("C", suggestTakeover, 1, "A").is(roleHolder, 3, "B")
}

func TestReplicaTakesOverFromALivingNodeOnlyIfThatKnowsNoHolder(t *testing.T) {
	doubtingB(t).sends("askStatus to A").hears("C", suggestTakeover, 1, "A").sends("")
	doubtingB(t).finds("A", roleHolder, 1, "A").is(roleReplica, 1, "A")
	doubtingB(t).finds("A", roleNone, 2, "C").is(roleCopy, 2, "C")
	doubtingB(t).finds("A", roleNone, 2, "").is(roleHolder, 4, "B")
}

func TestOutdatedAnswerOfTheHolderCausesNoTakeover(t *testing.T) {
	doubtingB(t).gets("A", statusReply, 0, fresh).finds("C", roleNone, 0, "").is(roleReplica, 1, "A")
	doubtingB(t).gets("A", revokeReplica, 1, fresh).finds("A", roleNone, 1, "").is(roleCopy, 1, "A")
}

func TestReplicaAsksAHolderThatDeniesBeingOne(t *testing.T) {
	replicaB(t).hears("C", currentHolder, 1, "").sends("").hears("A", currentHolder, 1, "").sends("askStatus to A")
}

func TestBestClaimWinsInAnyOrderOfAnswers(t *testing.T) {
	worse, better := claim{1, id("D")}, claim{3, id("B")}
	expect(t, "better last", worse.orBetter(better), better)
	expect(t, "better first", better.orBetter(worse), better)
}

func TestAnswersSayThatTheNamedHolderHasEnded(t *testing.T) {
	c := bystanderC(t).receives("D", rpc.Message{Kind: currentHolder, Epoch: 3, Node: rpc.Node{Name: "C", Boot: 7}})
	for kind, want := range map[rpc.MessageKind]uint8{askStatus: flagReplaced, update: flagHolderGone} {
		var out Out
		c.p.Receive(c.h.now, id("A"), &rpc.Message{Kind: kind, Epoch: 1}, &out)
		expect(t, "flags of the answer to "+messageNames[kind], out.Messages[0].Flags, want)
	}
}
