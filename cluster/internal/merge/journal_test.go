package merge

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
)

func checkOf(kind leaky.Kind, cost int64) *leaky.Check {
	rule, err := leaky.NewRule(kind, leaky.MaxPeriodLimit, 20*time.Hour)
	if err != nil {
		panic(err)
	}
	return &leaky.Check{Fingerprint: 1, Rule: rule, Cost: cost}
}

// do applies an action two seconds after the last one, and enters it in the journal.
func (r *tableCopy) do(action leaky.Action, kind leaky.Kind, cost int64) *tableCopy {
	return r.doIn(1, action, kind, cost)
}

func (r *tableCopy) doIn(fingerprint uint64, action leaky.Action, kind leaky.Kind, cost int64) *tableCopy {
	*r.now += 2 * int64(time.Second)
	c := checkOf(kind, cost)
	c.Fingerprint = fingerprint
	before := Before(r.table, c, *r.now)
	r.table.Apply(action, c, *r.now, func(uint64) {})
	r.Head.Number++
	r.Journal.Note(r.Head, r.table, &before, action, cost, *r.now)
	return r
}

func (r *tableCopy) used(kind leaky.Kind) int64 {
	c := checkOf(kind, 0)
	return c.Rule.Used(r.table.Apply(leaky.Peek, c, *r.now, nil))
}

var countingKinds = []leaky.Kind{leaky.Period, leaky.Fixed, leaky.Rolling}

// However copies fork and merge, the result is that of one node that has got all calls.
func TestAnyOrderOfMergesGivesTheCountOfOneNode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		kind, now := rapid.SampledFrom(countingKinds).Draw(t, "kind"), new(t0)
		single, writers := open(now), []*tableCopy{open(now), open(now)}
		copies := []*tableCopy{writers[0].clone()}
		for range 15 {
			w, c := rapid.SampledFrom(writers).Draw(t, "writer"), rapid.SampledFrom(copies).Draw(t, "copy")
			switch rapid.IntRange(0, 4).Draw(t, "step") {
			case 0:
				writers = append(writers, c.clone().fork())
			case 1:
				w.merge(c)
			default:
				action := rapid.SampledFrom([]leaky.Action{leaky.Take, leaky.Take, leaky.Refund, leaky.Reset}).Draw(t, "action")
				cost := rapid.Int64Range(1, 1000).Draw(t, "cost")
				*now += int64(rapid.SampledFrom([]time.Duration{0, 40 * time.Minute}).Draw(t, "pause"))
				w.do(action, kind, cost)
				single.do(action, kind, cost)
			}
			copies = append(copies, w.clone())
		}
		last := open(now)
		for _, c := range rapid.Permutation(append(copies, writers...)).Draw(t, "order") {
			last.merge(c)
		}
		if last.used(kind) != single.used(kind) {
			t.Fatalf("%d, want %d", last.used(kind), single.used(kind))
		}
	})
}

func TestChangesWithoutAnEntryFavorTheCustomer(t *testing.T) {
	a := open(new(t0)).add(100)
	b := a.clone().fork().do(leaky.Reset, leaky.Period, 0).add(30)
	same(t, "takes of another side, and of the one that reset", b.clone().merge(a.add(50)).count(), 30)

	later := open(a.now)
	later.Journal.Since = *a.now
	same(t, "takes of a history that began later", b.merge(later.add(7)).count(), 37)
}

func TestLongCounterLogKeepsItsSum(t *testing.T) {
	a := open(new(t0))
	b := a.clone().fork()
	for range 200 {
		a.do(leaky.Take, leaky.Period, 500)
		b.do(leaky.Refund, leaky.Period, 499).do(leaky.Take, leaky.Period, 500)
		a.do(leaky.Refund, leaky.Period, 499)
	}
	same(t, "entries", a.Journal.Entries(), 16)
	same(t, "the count", a.merge(b).count(), 400)
}

func TestBothSidesBeginTheNextSpan(t *testing.T) {
	a := open(new(t0)).do(leaky.Take, leaky.Fixed, 400)
	b := a.clone().fork()
	*a.now = t0 + int64(20*time.Hour+time.Minute+3*time.Second) // the span has ended, but not its tally
	a.do(leaky.Take, leaky.Fixed, 50)
	same(t, "the count", a.merge(b.do(leaky.Take, leaky.Fixed, 50)).used(leaky.Fixed), 100)
}

func TestCorrectionsDuringASecondLoss(t *testing.T) {
	lost := open(new(t0)).add(600).set(2, month)
	lost.Loss = Loss{At: *lost.now, Since: *lost.now, Until: month}
	a := open(lost.now)
	a.Loss = Loss{At: *a.now, Since: *a.now, Until: month}
	a.do(leaky.Refund, leaky.Period, 500).ResetLost(2, false)
	same(t, "the count and the bucket that drains", fmt.Sprint(a.merge(lost).count(), a.table.Get(2)), "100 0")
	same(t, "the loss that remains", a.Loss.At, lost.Loss.At)
}

func TestResetOfABucketThatDrainsOutlastsAnUnrelatedPart(t *testing.T) {
	a := open(new(t0)).set(2, month)
	b, unrelated := a.clone().fork(), open(a.now)
	unrelated.Head.Number = 100
	a.merge(unrelated).set(2, 0)
	same(t, "the word", b.merge(unrelated).merge(a).table.Get(2), 0)
}

func TestRefundedStrangersLeaveRoomForRefundsOfRealCounts(t *testing.T) {
	for _, kind := range countingKinds {
		for customers, want := range map[uint64]int{0: 16, 300: 256} {
			dead := open(new(t0)).do(leaky.Take, kind, 100)
			dead.CloseJournal()
			survivor := dead.clone().fork()
			survivor.Journal.Open(nil, t0+int64(24*time.Hour))
			dead.do(leaky.Take, kind, 500)
			for i := range customers + 1100 {
				survivor.doIn(100+2*i, leaky.Take, kind, 3)
				if i >= customers {
					survivor.doIn(100+2*i, leaky.Refund, kind, 3)
				}
			}
			same(t, fmt.Sprint("accounts of ", kind), len(survivor.Journal.logs), want)
			survivor.do(leaky.Refund, kind, 499)
			same(t, fmt.Sprint("the count of ", kind), survivor.merge(dead).used(kind), 101)
		}
	}
}
