package holder

import (
	"testing"

	"weir/internal/invariants"
)

func TestFormerHolderKeepsNothingOfItsLease(t *testing.T) {
	a := surveyingA(t).hears("B", notHolder, 3, "B")
	expect(t, "A has a replica", a.p.lease.replica.exists(), false)
	expect(t, "A's question", a.p.inquiry, inquiry{})
}

func TestNewHolderKeepsNothingOfItsTimeAsACopy(t *testing.T) {
	b := replicaB(t).misses("A").hears("C", suggestTakeover, 1, "A")
	expect(t, "B follows a holder", b.p.copy.follows, false)
}

func TestIllegalChangeOfRolePanicsOnlyIfInvariantsAreChecked(t *testing.T) {
	defer func() { expect(t, "panic", recover() != nil, invariants.Enabled) }()
	bystanderC(t).p.become(roleReplica)
}
