package holder

import (
	"testing"

	"weir/rpc"
)

// surveyingA was paused, and asks all nodes because its replica has not answered.
func surveyingA(t *testing.T) *probe { return holderA(t).pauses().isCalled().waits(Beat) }

// surveyingB was paused, and asks all nodes before it takes over from A, which is silent.
func surveyingB(t *testing.T) *probe {
	return replicaB(t).pauses().misses("A").hears("C", suggestTakeover, 1, "A")
}

func TestNewReplicaDistrustsAMessageThatMayBeOld(t *testing.T) {
	a := grantingA(t).gets("B", grantAccepted, 2, 0)
	a.misses("B").hears("C", suggestTakeover, 2, "B").is(roleReplica, 2, "B").sends("askStatus to C, askStatus to D")

	b := revokedB(t)
	b.receives("A", rpc.Message{Kind: update, Flags: flagReplica, Epoch: 1, Number: fresh + 1, Stamp: b.p.stamp()})
	b.misses("A").hears("C", suggestTakeover, 1, "A").is(roleReplica, 1, "A").sends("askStatus to C, askStatus to D")
}

func TestOnlyTheAnswerToTheLatestQuestionConfirmsAHolder(t *testing.T) {
	a := holderA(t).pauses().isCalled()
	first := a.p.inquiry.number
	a.pauses().isCalled().sends("askStillHolder to B")
	a.gets("B", stillHolder, 1, first).decides(false)
	a.gets("B", stillHolder, 1, a.p.inquiry.number).decides(true)
	expect(t, "waiting calls", len(a.p.waiting), 0)
}

func TestOnlyACopyThatFollowsTheHolderConfirmsIt(t *testing.T) {
	replicaB(t).gets("C", askStillHolder, 1, 1).sends("copyMissing to C")
	replicaB(t).gets("A", askStillHolder, 0, 1).sends("notHolder to A")
	replicaB(t).hears("C", currentHolder, 3, "C").gets("C", askStillHolder, 3, 1).sends("copyMissing to C")
}

func TestReplicaConfirmsItsHolderUnlessItWasPausedItself(t *testing.T) {
	replicaB(t).gets("A", askStillHolder, 1, 1).sends("stillHolder to A").pauses().gets("A", askStillHolder, 1, 2).sends("")
}

func TestPausedHolderAsksAllIfItsReplicaHasNoCopy(t *testing.T) {
	a := holderA(t).pauses().isCalled().ticks().sends("")
	a.gets("B", copyMissing, 1, a.p.inquiry.number).sends("askStatus to B, askStatus to C, askStatus to D")
	a.gets("B", stillHolder, 1, 0).decides(false).isCalled().sends("")
}

func TestPausedHolderYieldsToANewerReplica(t *testing.T) {
	a := surveyingA(t).findsNothingAt("B", "D").finds("C", roleReplica, 3, "B")
	a.is(roleCopy, 3, "C").sends("suggestTakeover to C, currentHolder to B, mergeCounts to C")
}

func TestPausedHolderYieldsToANewerHolderThatOthersName(t *testing.T) {
	surveyingA(t).findsNothingAt("B").finds("C", roleReplica, 3, "B").finds("D", roleNone, 5, "B").is(roleCopy, 5, "B")
}

func TestPausedHolderStaysIfNoNodeHasABetterClaim(t *testing.T) {
	surveyingA(t).findsNothingAt("B", "D").finds("C", roleHolder, 0, "C").decides(true)
	surveyingA(t).findsNothingAt("B", "D").finds("C", roleNone, 4, "").is(roleHolder, 4, "A")
}

func TestPausedHolderWaitsForEveryNodeThatIsNotSilent(t *testing.T) {
	surveyingA(t).findsNothingAt("C", "D").waits(Beat).decides(false).misses("B").waits(Beat).decides(true)
}

func TestPausedReplicaYieldsToAnotherHolderOrReplica(t *testing.T) {
	surveyingB(t).finds("C", roleHolder, 3, "C").is(roleCopy, 3, "C")
	surveyingB(t).findsNothingAt("D").finds("C", roleReplica, 1, "A").waits(Beat).is(roleCopy, 1, "A").sends("suggestTakeover to C")
}

func TestPausedReplicaTakesOverWhenAllOthersHaveAnswered(t *testing.T) {
	b := replicaB(t).pauses().misses("A").waits(unreachableAfter).hears("C", suggestTakeover, 1, "A")
	b.finds("C", roleReplica, 0, "A").waits(Beat).is(roleReplica, 1, "A")
	b.findsNothingAt("D").waits(Beat).is(roleHolder, 3, "B")
}

func TestPausedReplicaThatIsCutOffDoesNotTakeOver(t *testing.T) {
	b := replicaB(t).pauses().misses("A").misses("C").misses("D").waits(unreachableAfter)
	b.hears("C", suggestTakeover, 1, "A").waits(Beat).is(roleReplica, 1, "A")
}

func TestReplicaThatItsHolderDisownsIsAMereCopy(t *testing.T) {
	b := replicaB(t).pauses().ticks().hears("A", currentHolder, 1, "A").is(roleReplica, 1, "A")
	b.receives("A", rpc.Message{Kind: currentHolder, Epoch: 1, Node: id("A"), Number: b.p.inquiry.number}).is(roleCopy, 1, "A")
}

func TestPausedReplicaStopsAskingWhenItsHolderAnswers(t *testing.T) {
	b := surveyingB(t).finds("A", roleHolder, 1, "A").is(roleReplica, 1, "A")
	expect(t, "survey", b.p.survey.number, 0)
}

func TestPausedHolderGoesOnAskingAfterAWorseClaim(t *testing.T) {
	surveyingA(t).finds("C", roleHolder, 0, "C").decides(false).findsNothingAt("D").finds("B", roleHolder, 3, "B").is(roleCopy, 3, "B")
}

func TestCallThatWaitedForAPausedReplicaIsDegraded(t *testing.T) {
	b := replicaB(t).pauses().misses("A").misses("D").waits(unreachableAfter)
	call := &Call{Hop: 1, Failed: id("A")}
	b.h.route("B", call)
	b.findsNothingAt("C").waits(Beat)
	expect(t, "call", b.h.ready[call], Route{Action: Decide, Degraded: true})
}

func TestEarlierSurveyDoesNotConfirmANewReplica(t *testing.T) {
	b := revokedB(t).waits(newsLifetime).misses("A").sees("B", "A").ticks().waits(surveyPause)
	b.h.nodes["A"].down = false
	b.receives("A", rpc.Message{Kind: update, Flags: flagReplica, Epoch: 1, Number: fresh + 1, Stamp: b.p.stamp()})
	b.findsNothingAt("A", "C", "D").is(roleReplica, 1, "A").sends("askStatus to A")
	expect(t, "confirmed", b.p.confirmedAtPause, 0)
}
