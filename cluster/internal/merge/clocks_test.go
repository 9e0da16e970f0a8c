package merge

import (
	"fmt"
	"testing"
	"time"

	"weir/leaky"
)

// load returns the copy as a node has it after loading its disk with a clock that is ahead.
func (r *tableCopy) load(ahead int64) *tableCopy {
	saved := Delta{Revises: true, Lineage: r.Lineage, Words: r.Seal(r.table, nil, *r.now).Parts[len(r.Parts)].Words}
	deltas, err := DecodeDeltas(saved.Append(nil), -ahead)
	if err != nil {
		panic(err)
	}
	loaded := r.clone()
	loaded.Lineage = deltas[0].Lineage
	for _, w := range deltas[0].Words {
		loaded.table.Set(w.Fingerprint, w.Word, *r.now)
	}
	return loaded
}

// mergeByAnyClock is merge as a holder does it.
func (r *tableCopy) mergeByAnyClock(other *tableCopy) *tableCopy {
	sealed := other.Seal(other.table, nil, *r.now)
	r.CorrectClocks(r.table, &sealed, *r.now, func(uint64) {})
	r.Merge(r.table, &sealed, *r.now, func(uint64) {})
	return r
}

func TestYoungerCopyRevivesOnlyWhatAgeingHasCost(t *testing.T) {
	const day = 24 * hour
	young := open(new(t0)).add(400)
	young.set(2, leaky.NewTally(7, t0+day)).set(3, t0+day).set(4, t0+9*day).set(5, t0+9*day)
	aged := young.clone().add(-400).set(5, t0+4*day).load(2 * day)
	show := func(r *tableCopy) string {
		days := func(fingerprint uint64) int64 { return (int64(r.table.Get(fingerprint)) - t0) / day }
		return fmt.Sprint("counts ", r.count(), leaky.TallyUnits(r.table.Get(2)), ", days ", days(3), days(4), days(5))
	}
	const want = "counts 0 7, days 1 9 2"
	first := aged.clone().fork()
	same(t, "the aged copy opens", show(first.mergeByAnyClock(young)), want)
	same(t, "a second time", show(first.mergeByAnyClock(young)), want)
	same(t, "the young copy opens", show(young.clone().fork().mergeByAnyClock(aged)), want)
}

func TestHistoryThatSeemsLaterThanItsDiskNeverCountsTwice(t *testing.T) {
	a := open(new(t0)).add(400)
	ahead := a.clone()
	ahead.Fork(NewID(*a.now+int64(10*time.Minute), 1), ahead.table, nil, *a.now)
	ahead.add(50).Saved = *a.now
	a.fork().add(50).Adopt(*a.now) // the same 50, from a snapshot without lineages
	same(t, "the count", a.mergeByAnyClock(ahead).count(), 450)
}
