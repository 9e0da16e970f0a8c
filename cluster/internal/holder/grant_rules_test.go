package holder

import (
	"testing"
	"time"

	"weir/rpc"
)

func TestPausedHolderConfirmsBeforeItGrants(t *testing.T) {
	a := offeringA(t).pauses()
	a.gets("B", offerAccepted, 1, 0).is(roleHolder, 1, "A").sends("askStillHolder to B")
	a.gets("B", stillHolder, 1, a.p.inquiry.number).ticks().is(roleGranting, 2, "B")
}

func TestRefusedGrantIsNeverAcceptedLater(t *testing.T) {
	b := replicaB(t).gets("A", grantLease, 2, fresh).sends("grantRefused to A")
	b.sees("B", "A").gets("A", grantLease, 2, fresh).sends("grantRefused to A").is(roleReplica, 2, "A")
}

func TestRefusalNeitherLowersAnEpochNorChangesALease(t *testing.T) {
	replicaB(t).gets("A", grantLease, 0, fresh).is(roleReplica, 1, "A")
	holderA(t).gets("B", grantLease, 2, fresh).is(roleHolder, 1, "A")
}

func TestOnlyTheReplicaAcceptsAGrantAndOnlyFromItsHolder(t *testing.T) {
	revokedB(t).sees("B", "A").gets("A", grantLease, 2, fresh+1).sends("grantRefused to A")
	revokedB(t).sees("B", "A").gets("A", offerLease, 1, 0).sends("")
	replicaB(t).sees("B", "A").gets("C", grantLease, 2, fresh).sends("grantRefused to C")
}

func TestGrantThatDoesNotFitTheCopyIsRefused(t *testing.T) {
	m := rpc.Message{Kind: grantLease, Epoch: 2, Number: fresh, Stamp: rpc.Stamp{Lineage: 7, Number: 1}}
	replicaB(t).sees("B", "A").receives("A", m).sends("grantRefused to A")
}

func TestAnswersAboutLostCountsStayDegradedAfterAGrant(t *testing.T) {
	b := replicaB(t).sees("B", "A")
	b.p.peers.Resume(b.h.now, []uint32{memberID(id("E"))}, 0)
	b.p.lineage.Loss.At, b.p.lineage.Loss.Until = b.h.now, b.h.now+1000*ms
	b.gets("A", grantLease, 2, fresh)
	expect(t, "degraded", b.p.Lost(checkOf(1, 1), b.h.now), true)
}

func TestOnlyTheReplicasCurrentAnswerAcceptsAnOffer(t *testing.T) {
	offeringA(t).gets("C", offerAccepted, 1, 0).gets("B", offerAccepted, 0, 0).is(roleHolder, 1, "A")
}

func TestOnlyTheAnswerToThisGrantEndsIt(t *testing.T) {
	grantingA(t).gets("B", grantRefused, 1, 0).gets("C", grantRefused, 2, 0).is(roleGranting, 2, "B")
}

func TestMessagesOfTheNewHolderEndAGrant(t *testing.T) {
	grantingA(t).gets("B", askStillHolder, 2, 1).is(roleReplica, 2, "B").sends("stillHolder to B")
	grantingA(t).gets("B", update, 2, 1).is(roleReplica, 2, "B").sends("updateReceived to B")
}

func TestUnansweredOffersAndGrantsAreRepeated(t *testing.T) {
	offeringA(t).waits(retryAfter).sends("offerLease to B")
	grantingA(t).waits(retryAfter).sends("grantLease to B")
}

func TestHolderDecidesAtOnceAfterARefusalAndDoesNotGrantAgain(t *testing.T) {
	a := grantingA(t).isCalled().gets("B", grantRefused, 2, 0)
	expect(t, "waiting calls", len(a.p.waiting), 0)
	a.ticks().is(roleHolder, 3, "A")
}

func TestGrantWaitsUntilOneMessageCanCarryAllChanges(t *testing.T) {
	a := offeringA(t)
	for key := range uint64(rpc.MaxWords + 1) {
		a.h.take("A", key+1, 1)
	}
	a.gets("B", offerAccepted, 1, 0).is(roleHolder, 1, "A")
}

func TestGrantWaitsForTheJournalButNotForEver(t *testing.T) {
	a := offeringA(t)
	a.p.journaling.unreplicated = true
	a.gets("B", offerAccepted, 1, 0)
	for range maxJournalsSent {
		a.is(roleHolder, 1, "A")
		a.p.journaling.unreplicated = true
		a.gets("B", updateReceived, 1, a.p.number)
	}
	a.is(roleGranting, 2, "B")
}

func TestSilentOwnerGetsNoGrant(t *testing.T) {
	a := holderA(t).misses("B").sees("B", "A")
	a.p.lease.wanted = true
	a.ticks().is(roleHolder, 1, "A")
}

func TestFormerHolderAcceptsTheFirstUpdateOfItsSuccessor(t *testing.T) {
	b := replicaB(t).sees("B", "A").gets("A", grantLease, 2, fresh)
	b.gets("A", stillHolder, 2, b.p.inquiry.number).sees("C", "B").ticks().completesCopyAt("C", "A")
	b.gets("C", offerAccepted, 2, 0).gets("C", update, 3, 1).sends("updateReceived to C")
}

func TestLocalDecisionsCountAsSoonAsAGrantIsRefusedOrAccepted(t *testing.T) {
	a := grantingA(t)
	a.h.takeLocally("A", 1, 3)
	expect(t, "units after a refusal", a.gets("B", grantRefused, 2, 0).h.units("A", 1), 3)
	b := replicaB(t).sees("B", "A")
	b.h.takeLocally("B", 1, 3)
	expect(t, "units at the new holder", b.gets("A", grantLease, 2, fresh).h.units("B", 1), 3)
}

// The grant does not arrive, so B passes calls back.
func TestCallThatHasOvertakenAGrantWaitsAndThenTakesTheLeaseBack(t *testing.T) {
	a := grantingA(t).waits(answerTimeout)
	expect(t, "a new call", a.h.route("A", &Call{Hop: 1}), Route{Action: Forward, To: id("B")})
	passedBack := &Call{Hop: maxHop}
	expect(t, "one that B has passed back", a.h.route("A", passedBack).Action, Wait)
	a.waits(60*time.Millisecond).is(roleGranting, 2, "B")
	a.waits(20*time.Millisecond).is(roleHolder, 4, "A")
	expect(t, "after the forward timeout", a.h.ready[passedBack], Route{Action: Decide, Degraded: true})
}
