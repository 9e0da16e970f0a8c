package merge

import (
	"fmt"
	"math"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/leaky"
	"weir/shard"
)

const (
	t0    = 1_800_000_000 * int64(time.Second)
	month = t0 + int64(30*24*time.Hour)
	hour  = int64(time.Hour)
)

// tableCopy is a table with its lineage.
type tableCopy struct {
	Lineage
	table *shard.Table
	now   *int64 // shared
}

func open(now *int64) *tableCopy {
	r := &tableCopy{table: shard.NewTable(shard.NewRoom(0)), now: now}
	return r.fork()
}

// fork begins a lineage a minute after the last one.
func (r *tableCopy) fork() *tableCopy {
	*r.now += int64(time.Minute)
	r.Fork(NewID(*r.now, 1), r.table, nil, *r.now)
	return r
}

func (r *tableCopy) clone() *tableCopy {
	c := &tableCopy{r.Clone(), shard.NewTable(shard.NewRoom(0)), r.now}
	c.table.Reserve(r.table.Len(), *r.now)
	r.table.Range(*r.now, func(fingerprint uint64, w leaky.Word) bool {
		c.table.Set(fingerprint, w, *r.now)
		return true
	})
	return c
}

func (r *tableCopy) set(fingerprint uint64, w int64) *tableCopy {
	r.table.Set(fingerprint, leaky.Word(w), *r.now)
	r.Head.Number++
	return r
}

func (r *tableCopy) count() int64 { return leaky.TallyUnits(r.table.Get(1)) }

func (r *tableCopy) add(units int64) *tableCopy {
	return r.set(1, leaky.NewTally(r.count()+units, month))
}

// merge merges another copy as it would arrive.
func (r *tableCopy) merge(other *tableCopy) *tableCopy {
	sealed := other.Seal(other.table, nil, *r.now)
	decoded, err := Decode(sealed.Append(nil, *r.now), *r.now)
	if err != nil {
		panic(err)
	}
	r.Merge(r.table, &decoded, *r.now, func(uint64) {})
	return r
}

func (r *tableCopy) fold() *tableCopy {
	r.Fold(func([]uint32) bool { return true })
	return r
}

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestOlderCopyChangesNothing(t *testing.T) {
	a := open(new(t0)).add(500)
	old := a.clone()
	same(t, "in the same history", a.add(-499).merge(old).count(), 1)
	same(t, "after a fork", a.fork().merge(old).count(), 1)
	same(t, "after folding", a.fold().merge(old).count(), 1)
	same(t, "words in parts", a.Words(), 0)
}

func TestSeparateHistoriesAddUpOnce(t *testing.T) {
	a := open(new(t0)).add(400)
	b := a.clone().fork().add(200)
	same(t, "after a split", b.merge(a.add(200)).count(), 800)
	same(t, "again", b.merge(a).count(), 800)
	same(t, "a later refund of the other side", b.merge(a.add(-600)).count(), 200)
	same(t, "a partition that opened empty", open(a.now).add(300).merge(b).count(), 500)
}

// An edit of a calendar prolongs the word in the table, but not the shares in the parts.
func TestMergeKeepsTheExpiryOfAProlongedCount(t *testing.T) {
	const later = month + 24*hour
	a := open(new(t0)).add(600).fork().set(1, leaky.NewTally(600, later))
	b := open(a.now).merge(a)
	same(t, "expiry", leaky.TallyExpiry(b.table.Get(1)), later)

	*a.now = month + hour
	same(t, "count after the former end", open(a.now).merge(a).count(), 600)
	same(t, "after another fork", open(a.now).merge(a.fork()).count(), 600)
}

func TestCountsWithoutHistoryNeverCountTwice(t *testing.T) {
	a := open(new(t0)).add(600)
	viaOlderRelease := a.clone()
	viaOlderRelease.Lineage = Lineage{}
	viaOlderRelease.fork().add(50)
	same(t, "the snapshot from before", viaOlderRelease.clone().merge(a).count(), 650)
	same(t, "the other way round", a.merge(viaOlderRelease).count(), 650)
	same(t, "a later history adds up", viaOlderRelease.merge(open(a.now).add(300)).count(), 950)
}

func TestMemoryIsBounded(t *testing.T) {
	a := open(new(t0)).add(1)
	first := a.clone()
	for range 2 * maxVersions {
		a.fork().add(1)
	}
	same(t, "parts", len(a.Parts), maxParts)
	recent := a.clone()
	same(t, "versions", len(a.fold().Folded.Versions), maxVersions)
	same(t, "a copy of a forgotten history", a.merge(first).count(), 1+2*maxVersions)
	same(t, "a recent copy, after a refund", a.add(-200).merge(recent).count(), 57)

	a.fork().Prune(a.table, month+hour)
	same(t, "words after the period", a.Words(), 0)
}

func TestInstantsKeepWhatOneSideHasLowered(t *testing.T) {
	const now = t0 + 2*int64(time.Minute) // of the merge
	for _, c := range []struct {
		name                    string
		was, ours, theirs, want int64
	}{
		{"both raised", now + hour, now + 2*hour, now + 3*hour, now + 3*hour},
		{"we reset", now + hour, 0, now + hour, 0},
		{"they reset", now + hour, now + hour, 0, 0},
		{"we refunded, they took", now + 3*hour, now + hour, now + 4*hour, now + 2*hour},
		{"we reset, they took", now + 3*hour, 0, now + 4*hour, now + hour},
		{"both lowered", now + 3*hour, now + 2*hour, now + hour, now + hour},
		{"a count in the last digits", now + hour + 5, now + hour + 2, now + hour + 7, now + hour + 4},
		{"that count borrows nothing", now + hour + 5, now + hour + 1, now + 2*hour + 1, now + 2*hour},
		{"their disk lacks a short word", now + 9e9, now + hour, 0, now + hour},
		{"we reset a short word", now + 9e9, 0, now + 9e9, 0},
	} {
		theirs := open(new(t0)).set(2, c.was)
		ours := theirs.clone().fork().set(2, c.ours)
		same(t, c.name, int64(ours.merge(theirs.set(2, c.theirs)).table.Get(2)), c.want)
	}
}

func TestAnyOrderOfForksAndMergesGivesTheSum(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		total := int64(1_000_000)
		writers := []*tableCopy{open(new(t0)).add(total)}
		copies := []*tableCopy{writers[0].clone()}
		for range 20 {
			w, c := rapid.SampledFrom(writers).Draw(t, "writer"), rapid.SampledFrom(copies).Draw(t, "copy")
			switch rapid.IntRange(0, 2).Draw(t, "step") {
			case 0:
				units := rapid.Int64Range(-1000, 1000).Draw(t, "units")
				total += units
				w.add(units)
			case 1:
				writers = append(writers, c.clone().fork())
			default:
				w.merge(c)
			}
			copies = append(copies, w.clone())
		}
		last := open(writers[0].now)
		for _, c := range rapid.Permutation(append(copies, writers...)).Draw(t, "order") {
			last.merge(c)
		}
		if last.count() != total {
			t.Fatalf("%d, want %d", last.count(), total)
		}
	})
}

func sample(shift int64) Delta {
	words := []Word{{1, signed(5, month+shift)}, {2, signed(-5, month+shift)}, {3, leaky.Word(t0 + shift + 7)}}
	return Delta{Partition: 1020, Replaces: true, Revises: true, Words: append(words, Word{4, 0}), Lineage: Lineage{
		Head: Version{math.MaxUint64, 9}, Revised: 8, Begun: t0 + shift,
		Journal: Journal{t0 + shift, month + shift, []uint32{4}, map[uint64]*counterLog{1: {
			counter{1, manyCells}, []entry{{Version{2, 3}, t0 + shift, 499, -100, 998, refunded}}, []cell{{998, 7}}, t0 + shift, month + shift,
		}}},
		erasures: map[uint64]erasure{2: {Version{2, 3}, 400}},
		Folded:   Origin{[]Version{{1, 2}}, 3, []uint32{4, math.MaxUint32}},
		Parts:    []Part{{Origin{Versions: []Version{{5, 6}}}, words}},
		Loss:     Loss{t0 + shift, t0 + 1 + shift, month + shift, map[uint64]Version{3: {5, 4}}},
	}}
}

func TestDeltasMoveToAnotherClock(t *testing.T) {
	first, second := sample(0), Delta{Partition: 7, Lineage: Lineage{Head: Version{Number: 3}}}
	encoded := first.Append(nil)
	got, err := DecodeDeltas(second.Append(encoded), -hour)
	if want := []Delta{sample(-hour), second}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	for size := 1; size < len(encoded); size++ {
		_, err := DecodeDeltas(encoded[:size], 0)
		same(t, fmt.Sprint("the first ", size, " bytes"), err, ErrInvalid)
	}
}

// Whatever decodes must survive another encoding, and a merge.
func FuzzDecodeDeltas(f *testing.F) {
	seed := sample(0)
	f.Add(seed.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		deltas, _ := DecodeDeltas(b, 0)
		for _, r := range deltas {
			again, err := DecodeDeltas(r.Append(nil), 0)
			if err != nil || !reflect.DeepEqual(again, []Delta{r}) {
				t.Fatalf("%+v becomes %+v, %v", r, again, err)
			}
			if a := open(new(t0)).add(1); len(r.Lineage.Parts) > 0 {
				a.Merge(a.table, &r.Lineage, *a.now, func(uint64) {})
			}
		}
	})
}
