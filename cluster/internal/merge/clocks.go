package merge

import (
	"slices"
	"time"

	"weir/leaky"
	"weir/shard"
)

// A merge trusts wall clocks in two places, and this file handles a wrong one in each.
//
// A node that loads its disk ages the words by the time that it was down. If its clock is ahead, it drops words that should still
// live, although its copy keeps the version. Lineage.Begun ages with the words, so the comparison with another copy reveals the
// error. [Lineage.CorrectClocks] then restores the words.
//
// An ID has the time at which its lineage began, by the clock of its node. If that clock is ahead, the lineage seems to have
// begun after the horizon of counts that really include it, and would be added to them again. [Lineage.Expose] makes the merge
// ignore such times.

// Age returns the time since the oldest lineage in l began, or 0 if that is unknown.
func (l *Lineage) Age(now int64) time.Duration {
	if l.Begun == 0 {
		return 0
	}
	return time.Duration(max(now-l.Begun, 0))
}

// OlderThan reports whether this copy has aged more than another copy with that [Lineage.Age], beyond the error of clocks.
func (l *Lineage) OlderThan(age time.Duration, now int64) bool {
	return age > 0 && l.Age(now)-age > clockError
}

// CorrectClocks undoes the effects of wrong clocks on this lineage and the sealed other one, before they are merged. It calls
// changed for each word that it changes in the table, and reports whether it has revised this lineage.
func (l *Lineage) CorrectClocks(t *shard.Table, other *Lineage, now int64, changed func(fingerprint uint64)) (revised bool) {
	if other.isMisdatedFor(l) {
		other.Expose()
	}
	if l.isMisdatedFor(other) {
		if revised = l.Expose(); revised {
			l.Revise()
		}
	}
	lead := other.Begun - l.Begun
	switch {
	case other.Begun == 0 || l.oldest() != other.oldest():
	case lead < -int64(clockError):
		other.Parts, other.Begun = revive(other.Parts, l.Parts, -lead, now), l.Begun
	case other.Saved > l.Head.begunAt()+int64(clockError):
		// The other copy cannot have been current after this lineage began. So the other's clock is behind, and our table has not
		// aged too much.
	case lead > int64(clockError):
		revised = l.reviveTable(t, other, lead, now, changed) || revised
	}
	return revised
}

// reviveTable restores the words that the table has lost by ageing more than the other copy. by is the difference in age. It
// reports whether it has changed any word.
func (l *Lineage) reviveTable(t *shard.Table, other *Lineage, by, now int64, changed func(fingerprint uint64)) (revised bool) {
	l.Prune(t, now)
	aged := l.Seal(t, nil, now).Parts
	frozen := len(aged) - 1
	shared := slices.DeleteFunc(slices.Clone(other.Parts), func(p Part) bool { return indexOf(aged[:frozen], p) < 0 })
	if len(shared) == 0 {
		return false
	}
	parts := revive(aged, shared, by, now)
	m := merger{table: t, now: now, changed: func(fingerprint uint64) {
		revised = true
		changed(fingerprint)
	}}
	before := sum(aged)
	for fingerprint, c := range sum(parts) {
		if w := t.Get(fingerprint); c != before[fingerprint] {
			units := leaky.TallyUnits(live(w, now)) + c.units - before[fingerprint].units
			m.set(fingerprint, signed(max(units, 0), max(c.expiry, leaky.TallyExpiry(w))))
		}
	}
	for fingerprint, w := range instants(parts[frozen]) {
		m.set(fingerprint, w)
	}
	if revised { // Revising for every repeated offer would keep the replica behind for ever.
		l.Parts = parts[:frozen]
		l.Journal.trackTable(t, now) // The restored units are no new takes.
		l.Revise()
	}
	return revised
}

// revive returns the parts of a copy that has aged too much, together with the words that the parts of a younger copy still have.
// by is the difference in age. revive undoes no refund or reset, unless the word would have expired anyway.
func revive(aged, young []Part, by, now int64) []Part {
	var shared []Part // shared has the aged parts that the young copy has too.
	for i, p := range aged {
		if slices.ContainsFunc(young, func(y Part) bool { return indexOf(aged, y) == i }) {
			shared = append(shared, p)
		}
	}
	had, has := sum(shared), sum(young)
	parts := slices.Clone(aged)
	for i := range parts {
		var same []Part    // same has the young parts that correspond to this part.
		var inherited Part // inherited is the latest young part that this part builds on.
		for _, y := range young {
			at := indexOf(aged, y)
			if at == i {
				same = append(same, y)
			}
			if 0 <= at && at <= i {
				inherited = y
			}
		}
		shares, theirs := sum(parts[i:i+1]), sum(same)
		for fingerprint, c := range has {
			own := had[fingerprint]
			switch {
			case len(same) == 0 || c.expiry <= now:
			case own.expiry <= now && c.expiry-by <= now+expiryRounding:
				shares[fingerprint] = count{theirs[fingerprint].units, c.expiry}
			case own.expiry > now:
				shares[fingerprint] = count{shares[fingerprint].units, max(own.expiry, c.expiry)}
			}
		}
		parts[i].Words = append(shares.words(), reviveInstants(instants(parts[i]), instants(inherited), by, now)...)
	}
	return parts
}

// expiryRounding is how much later a count may expire because nodes have passed it on, each rounding up.
const expiryRounding = int64(3 * time.Minute)

// reviveInstants raises the aged words to the young ones. It leaves a word that is lower than ageing explains, because a refund
// or reset has lowered it. A difference of up to a second is an error of measurement.
func reviveInstants(aged, young map[uint64]leaky.Word, by, now int64) (words []Word) {
	for fingerprint, w := range young {
		own := max(int64(aged[fingerprint]), now)
		if lack := int64(w) - own; lack > int64(time.Second) && lack <= by+int64(clockError) {
			aged[fingerprint] = w
		}
	}
	for fingerprint, w := range aged {
		words = append(words, Word{fingerprint, w})
	}
	return words
}

// indexOf returns the index of the part that lists the latest lineage of other, which is a part of another copy. It returns -1 if
// there is none.
func indexOf(parts []Part, other Part) int {
	return slices.IndexFunc(parts, func(p Part) bool {
		return slices.ContainsFunc(p.Versions, func(v Version) bool { return v.ID == other.latest().ID })
	})
}

// exposed is the special horizon of a share that has no counts of unknown origin itself, but may be included in any share that
// has.
const exposed = 1

// Expose notes that counts without a lineage may include all present shares, whatever their IDs say. It reports
// whether that has changed the lineage, which its writer must then revise.
func (l *Lineage) Expose() bool {
	hidden := func(p Part) bool { return p.Horizon == 0 }
	allExposed := l.Folded.Horizon != 0 && !slices.ContainsFunc(l.Parts, hidden)
	if !l.Known() || allExposed {
		return false
	}
	l.Folded.Horizon = max(l.Folded.Horizon, exposed)
	l.Parts = slices.Clone(l.Parts)
	for i := range l.Parts {
		l.Parts[i].Horizon = max(l.Parts[i].Horizon, exposed)
	}
	return true
}

// isMisdatedFor reports whether this lineage's ID lies beyond the other's horizon, although it cannot have begun so late.
func (l *Lineage) isMisdatedFor(other *Lineage) bool {
	horizon := other.origin().Horizon
	if horizon <= exposed || l.Begun == 0 {
		return false
	}
	if l.Saved != 0 && seconds(l.Saved) <= horizon && l.Head.begun() > horizon {
		return true
	}
	unrelated := !other.Covers(Version{ID: l.oldest()})
	return unrelated && l.Begun <= other.Begun && Version{ID: l.oldest()}.begun() > horizon
}

// origin returns the joined origin of all shares except the head's.
func (l *Lineage) origin() Origin {
	all := l.Folded
	for _, p := range l.Parts {
		all = all.join(p.Origin)
	}
	return all
}

// oldest returns the ID of the oldest lineage that l lists.
func (l *Lineage) oldest() uint64 {
	id := l.Head.ID
	for _, v := range l.origin().Versions {
		id = min(id, v.ID)
	}
	return id
}

func (v Version) begunAt() int64 { return int64(v.begun()) * int64(time.Second) }
