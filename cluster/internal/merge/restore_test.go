package merge

import (
	"slices"
	"testing"
)

// backup returns the lineage as a backup file has it.
func (r *tableCopy) backup() *Lineage {
	backedUp := Delta{Revises: true, Lineage: r.Backup(r.table, *r.now)}
	decoded, err := DecodeDeltas(backedUp.Append(nil), 0)
	if err != nil {
		panic(err)
	}
	return &decoded[0].Lineage
}

// restore merges a backup if that is exact, and then folds all parts that a stable cluster would fold.
func (r *tableCopy) restore(backup *Lineage) Overlap {
	overlap := r.Overlap(r.table, backup, *r.now)
	if overlap == Adds {
		r.Merge(r.table, backup, *r.now, func(uint64) {})
	}
	r.Fold(func(members []uint32) bool { return !slices.Contains(members, backupMember) })
	return overlap
}

func TestLaterBackupRestoresExactly(t *testing.T) {
	now := t0
	old := open(&now).add(300).fork().add(100)
	first := old.backup()
	second := old.fork().add(-150).fold().backup()

	r := open(&now).add(7)
	same(t, "first", r.restore(first), Adds)
	same(t, "count", r.count(), 407)
	same(t, "first again", r.restore(first), Covered)
	r.fork().add(3).restore(first)
	same(t, "second", r.restore(second), Adds)
	same(t, "count after the refund", r.count(), 260)
	same(t, "first after the second", r.restore(first), Covered)
	same(t, "into its own cluster", old.add(1).restore(second), Covered)
	same(t, "back into the old cluster", old.restore(r.backup()), Adds)
	same(t, "count there", old.count(), 261)
}

func TestBackupThatCannotAddUpIsEntangled(t *testing.T) {
	now := t0
	old := open(&now).add(400)
	copied := old.clone().fork().add(7).fold() // as when a cluster starts from copied snapshots
	same(t, "overlap", copied.restore(old.add(50).backup()), Entangled)
	same(t, "count", copied.count(), 407)
}

func TestBucketsOfABackupExpire(t *testing.T) {
	now := t0
	r := open(&now).add(4).set(2, t0+hour).fork().add(1).set(3, t0+3*hour)
	for at, want := range map[int64][2]int{now: {3, 0}, t0 + 2*hour: {2, 1}, month + hour: {0, 3}} {
		live, expired := r.backup().CountWords(at)
		same(t, "live and expired", [2]int{live, expired}, want)
	}
}

func TestRestoredPartitionAwaitsNoMemberOfTheOldCluster(t *testing.T) {
	now := t0
	old := open(&now).add(400)
	old.Journal.Open([]uint32{7}, month)
	r := open(&now)
	r.restore(old.backup())
	same(t, "the journal is open", r.Journal.IsOpen(), false)
	same(t, "that of the old cluster", old.Journal.IsOpen(), true)
}
