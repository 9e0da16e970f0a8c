package merge

import (
	"slices"

	"weir/leaky"
	"weir/shard"
)

// A backup holds a sealed lineage of each partition, and a restore merges it like any other copy. But a later backup may be
// restored at any time, and can replace the shares of the first only while these are separate parts. So restored parts name a
// member that never answers, which keeps them from being folded. Their words expire as usual.

// backupMember is the ID of that member in [Origin].Members.
const backupMember = 0

// Backup returns the sealed lineage for a backup.
func (l *Lineage) Backup(t *shard.Table, now int64) Lineage {
	sealed := l.Seal(t, nil, now)
	sealed.Saved = now
	sealed.Parts = slices.Clone(sealed.Parts)
	sealed.Journal.Until, sealed.Journal.Members = 0, nil // Another cluster would await these members in vain.
	for i := range sealed.Parts {
		sealed.Parts[i].Members = []uint32{backupMember}
	}
	return sealed
}

// Overlap says how a sealed lineage relates to a partition.
type Overlap uint8

const (
	Covered   Overlap = iota + 1 // Covered means that the partition has all changes of the sealed lineage.
	Adds                         // Adds means that a merge adds exactly the changes that the partition lacks.
	Entangled                    // Entangled means that the shares overlap, so a merge would keep the higher counts.
)

// Overlap compares a sealed lineage with this one and its table.
func (l *Lineage) Overlap(t *shard.Table, other *Lineage, now int64) Overlap {
	ours, theirs := newSide(l.Seal(t, nil, now).Parts), newSide(other.Parts)
	overlap := Covered
	for _, g := range groups(ours, theirs) {
		switch {
		case ours.coversAll(g.theirs):
		case theirs.coversAll(g.ours) && !g.hasHead:
			overlap = Adds
		default:
			return Entangled
		}
	}
	return overlap
}

// CountWords returns how many words of a sealed lineage's table are still live, and how many have expired.
func (l *Lineage) CountWords(now int64) (live, expired int) {
	add := func(w leaky.Word) {
		if leaky.Expired(w, now) {
			expired++
		} else {
			live++
		}
	}
	for _, c := range sum(l.Parts) {
		if c.units > 0 {
			add(signed(c.units, c.expiry))
		}
	}
	for _, w := range l.Parts[len(l.Parts)-1].Words {
		if !isCount(w.Word) {
			add(w.Word)
		}
	}
	return live, expired
}
