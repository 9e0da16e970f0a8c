package holder

import (
	"fmt"
	"strings"
	"testing"
)

// changesUntil lets time pass, and returns the states of B and of this node whenever one of them changes.
func (b *heartbeats) changesUntil(end int64) string {
	states := func() string {
		peer := b.p.contacts[id("B")].lateness.state(b.at())
		return []string{"quick", "late", "slow"}[peer] + "/" + []string{"well", "stalled", "late"}[b.p.ownState]
	}
	var changes []string
	for last := states(); b.now < end; {
		b.until(b.now + 10)
		if next := states(); next != last {
			changes = append(changes, fmt.Sprint(b.now, " ", next))
			last = next
		}
	}
	return strings.Join(changes, ", ")
}

func TestPeerBecomesLateThenSlowThenQuick(t *testing.T) {
	b := calmHeartbeats()
	b.trip["B"] = 60
	expect(t, "late answers", b.changesUntil(2000), "1410 late/well")
	b.trip["B"] = 110
	expect(t, "timeouts", b.changesUntil(3000), "2310 slow/well")
	b.trip["B"] = 10
	expect(t, "quick answers", b.changesUntil(5000), "4110 quick/well")
}

func TestNodeWhoseOnlyPeerIsLateBecomesStalledThenLateThenWell(t *testing.T) {
	b := newHeartbeats("B")
	b.trip["B"] = 10
	b.until(1000)
	b.trip["B"] = 60
	expect(t, "late answers", b.changesUntil(2000), "1110 quick/stalled, 1410 late/late")
	b.trip["B"] = 10
	expect(t, "quick answers", b.changesUntil(5000), "3060 quick/well")
}

func TestBeatNoticesThatMostPeersOweAnAnswer(t *testing.T) {
	b := calmHeartbeats()
	clear(b.trip)
	expect(t, "no answers", b.changesUntil(2000), "1100 quick/stalled")
}

func TestFirstAnswerAfterAStallIsNoTimeout(t *testing.T) {
	b := calmHeartbeats()
	b.freeze(100)
	l := b.p.contacts[id("B")].lateness
	expect(t, "round trip", l.trip, 100*ms)
	expect(t, "timeouts", l.timeouts, 0)
}

func TestAnswersThatArriveTogetherCountAsOne(t *testing.T) {
	b := calmHeartbeats()
	for b.now < 1400 { // all answers arrive at 1440
		b.trip["B"] = 1440 - (b.now + 50)
		b.until(b.now + 50)
	}
	b.until(1440)
	expect(t, "late answers", b.p.contacts[id("B")].lateness.answers, 1)
}

func TestFailedMembersMakeNoNodeSuspectItself(t *testing.T) {
	b := calmHeartbeats()
	b.p.SetPlacement(b.at(), &Placement{Others: []Member{{id("B"), Active}, {id("C"), Failed}, {id("D"), Failed}}})
	delete(b.trip, "C")
	expect(t, "only B answers", b.changesUntil(3000), "")
}
