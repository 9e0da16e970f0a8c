package roster

import (
	"fmt"
	"testing"
	"time"
)

func resumed(self string, s Saved) *Roster {
	r := New(self)
	r.Resume(s)
	return r
}

func expectAbsent(t *testing.T, what string, r *Roster, want string) {
	t.Helper()
	if got := fmt.Sprintf("%q", Absent([]Attendance{r.Attendance()})); got != want || r.Awaits() != (want != "[]") {
		t.Errorf("%s: absent %s, awaits %t; want %s", what, got, r.Awaits(), want)
	}
}

func TestMemberIsAwaitedUntilItDecides(t *testing.T) {
	r := resumed("a", Saved{Self: "a", Members: []string{"b", "c"}})
	r.See([]Member{{Name: "b", Decides: true}, {Name: "c", Decides: false}})
	expectAbsent(t, "while c joins", r, `["c"]`)
	r.Learn([]Attendance{resumed("c", Saved{Self: "c"}).Attendance()})
	expectAbsent(t, "after the answer of c", r, `["c"]`)
	r.See([]Member{{Name: "b", Decides: true}, {Name: "c", Decides: true}})
	expectAbsent(t, "afterwards", r, "[]")
}

func TestNewNodeTakesOverWhomTheOthersAwait(t *testing.T) {
	r := New("d")
	r.Learn([]Attendance{resumed("a", Saved{Self: "a", Members: []string{"c", "d"}}).Attendance()})
	expectAbsent(t, "after a restart", resumed("d", r.Saved()), `["c"]`)
}

func TestDisksOfEarlierReleasesHaveNoNames(t *testing.T) {
	ids := []uint32{ID("a"), ID("b")}
	expectAbsent(t, "a member", resumed("a", Saved{Unnamed: ids}), `[""]`)
	expectAbsent(t, "after another restart", resumed("a", resumed("a", Saved{Unnamed: ids}).Saved()), `[""]`)
	expectAbsent(t, "a renamed member", resumed("c", Saved{Unnamed: ids}), `[""]`)
	expectAbsent(t, "a renamed single node", resumed("c", Saved{Unnamed: ids[:1]}), "[]")
}

func TestWaitEndsWhenTheCountsHaveExpired(t *testing.T) {
	r := resumed("a", Saved{Self: "a", Members: []string{"b"}})
	r.Expire(time.Minute, time.Hour)
	r.Expire(time.Hour, time.Hour)
	expectAbsent(t, "before", r, `["b"]`)
	r.Expire(time.Hour+time.Minute, time.Hour)
	expectAbsent(t, "afterwards", r, "[]")
}

func TestMemberThatIsOnlySeenLeavingIsAwaitedUnlessItHasDecided(t *testing.T) {
	r := resumed("a", Saved{Self: "a", Members: []string{"b", "c"}})
	b := resumed("b", Saved{Self: "b", Members: []string{"a", "c"}})
	c := resumed("c", Saved{Self: "c", Members: []string{"a", "b"}})
	b.Arrive()
	r.See([]Member{{Name: "b"}, {Name: "c"}})
	r.Learn([]Attendance{b.Attendance(), c.Attendance()})
	r.See(nil)
	expectAbsent(t, "afterwards", r, `["c"]`)
}
