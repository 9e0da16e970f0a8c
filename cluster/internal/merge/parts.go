package merge

import (
	"cmp"
	"slices"

	"weir/leaky"
)

// To merge copies later, a node that takes a partition over needs 16 more bytes for each count, until all nodes have
// been back for 30 seconds. If a partition is taken over more than 32 times while a node is missing, the higher count
// may stay instead of the sum.

// side is one of the two copies in a merge. A lineage is a series of changes with one writer at a time, and its share is what it
// has added to the counts.
type side struct {
	// parts has the shares of the copy's lineages, the oldest first.
	parts []Part
	// numbers has the number of the version that the parts have of each lineage, by the lineage's ID. It shows which side has the
	// newer share.
	numbers map[uint64]uint64
	// horizon is the latest Horizon of the parts: they may include unlisted lineages that had begun by that Unix time.
	horizon uint32

	// Only sideOf sets the fields below, for a merge.
	lineage *Lineage // lineage is the sealed lineage of the copy.
	counts  counts   // counts has the counters of the copy's table, which are the sums of the parts.
	// sinceFork is the share of the copy's last lineage if all of it is later than Journal.Since, and otherwise nil. Takes
	// without an entry in the journal get that time, up to these units.
	sinceFork counts
	instants  map[uint64]leaky.Word // instants has the words of the copy's table that are not counters.
	resets    map[uint64]Version    // resets has this side's resets that have yet to apply to the counts of the other side.
}

// sideOf returns the side of a sealed lineage in a merge with another.
func sideOf(l, other *Lineage) side {
	s := newSide(l.Parts)
	head := l.Parts[len(l.Parts)-1:]
	s.lineage = l
	s.counts = sum(l.Parts)
	s.instants = instants(head[0])
	s.resets = l.resetsOf(other)
	if unmixed := len(head[0].Versions) == 1 && head[0].Horizon == 0; unmixed && l.Journal.Since != 0 {
		s.sinceFork = sum(head)
	}
	return s
}

func newSide(parts []Part) side {
	s := side{parts: parts, numbers: make(map[uint64]uint64)}
	for _, p := range parts {
		s.horizon = max(s.horizon, p.Horizon)
		for _, v := range p.Versions {
			s.numbers[v.ID] = v.Number
		}
	}
	return s
}

func (s side) hasReset(fingerprint uint64) bool { return s.resets[fingerprint].ID != 0 }

// covers reports whether the side has all changes of the part. An older version that the side does not list counts as included if
// it lies within the side's horizon.
func (s side) covers(p Part) bool {
	for _, v := range p.Versions {
		number, known := s.numbers[v.ID]
		if forgotten := !known && v.begun() <= s.horizon && v != p.latest(); number < v.Number && !forgotten {
			return false
		}
	}
	return true
}

func (s side) coversAll(parts []Part) bool {
	return !slices.ContainsFunc(parts, func(p Part) bool { return !s.covers(p) })
}

// mayInclude reports whether own, a part of this side, may include changes of other, a part of the other side.
func (s side) mayInclude(own, other Part) bool {
	if own.Horizon != 0 && other.Horizon != 0 { // Both may have the same counts without a lineage.
		return true
	}
	return slices.ContainsFunc(other.Versions, func(v Version) bool {
		if _, known := s.numbers[v.ID]; !known {
			return v.begun() <= own.Horizon
		}
		return slices.ContainsFunc(own.Versions, func(o Version) bool { return o.ID == v.ID })
	})
}

// group has the parts of both sides that overlap, and so must be compared instead of added. A part is what some earlier or
// present writers of a partition have added to its counts.
type group struct {
	// ours has the parts of the merging node's copy, and theirs the parts of the copy that it merges in.
	ours, theirs []Part
	// hasHead is true if ours includes the share of our head, the present writer. Theirs can never simply replace that share.
	hasHead bool
}

// groups divides the parts of both sides into groups. Parts in different groups have no change in common.
func groups(ours, theirs side) (all []group) {
	for i, p := range ours.parts {
		all = append(all, group{ours: []Part{p}, hasHead: i == len(ours.parts)-1})
	}
	for _, their := range theirs.parts {
		joined := group{theirs: []Part{their}}
		all = slices.DeleteFunc(all, func(g group) bool {
			if !slices.ContainsFunc(g.ours, func(our Part) bool { return ours.mayInclude(our, their) || theirs.mayInclude(their, our) }) {
				return false
			}
			joined = group{slices.Concat(joined.ours, g.ours), slices.Concat(joined.theirs, g.theirs), joined.hasHead || g.hasHead}
			return true
		})
		all = append(all, joined)
	}
	return all
}

// join returns the parts of the merged lineage, and own, the share of our head. From each group it takes the parts of the side
// that has all changes of the other. If neither side has, or theirs overlaps our head with further changes, it keeps the higher
// counts.
func join(ours, theirs side) (parts []Part, own Part) {
	head := ours.parts[len(ours.parts)-1]
	own = head
	for _, g := range groups(ours, theirs) {
		switch {
		case ours.coversAll(g.theirs):
			parts = append(parts, slices.DeleteFunc(g.ours, func(p Part) bool { return p.latest() == head.latest() })...)
		case theirs.coversAll(g.ours) && !g.hasHead:
			parts = append(parts, g.theirs...)
		case g.hasHead:
			own = g.higher()
		default:
			parts = append(parts, g.higher())
		}
	}
	slices.SortStableFunc(parts, func(a, b Part) int { return cmp.Compare(a.latest().Number, b.latest().Number) })
	return parts, own
}

// higher returns one part for the whole group, in which each count is the higher of the two sides.
func (g group) higher() Part {
	p := Part{Words: sum(g.ours).raise(sum(g.theirs)).words()}
	for _, each := range slices.Concat(g.ours, g.theirs) {
		p.Origin = p.join(each.Origin)
	}
	return p
}
