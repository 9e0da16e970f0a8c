package merge

import "slices"

// Before the journal existed, lineages kept corrections in two tables. This file reads them. The files of release 0.4 have only
// these tables. Up to 0.21, files and messages have them beside the journal.

// erasure is a reset as old releases have stored it, with the units that it has erased.
type erasure struct {
	// Version is the change that has made the reset. It shows whether another copy has seen the reset.
	Version
	units int64
}

// oldTables has both tables, by fingerprint. Decoding converts them, so that a merge does not undo their refunds and resets.
type oldTables struct {
	// presumed has the units that refunds could not remove from a lost partition. They become refunds in the journal, which apply
	// if the lost counts return.
	presumed map[uint64]int64
	erasures map[uint64]erasure // erasures has the resets. The lineage keeps those that its journal lacks.
}

// adoptOldTables adds to a decoded lineage the corrections of the old tables that its journal lacks.
func (l *Lineage) adoptOldTables(old oldTables) {
	l.Parts = l.partsWith(old.presumed)
	for fingerprint, units := range old.presumed {
		if l.Journal.logs[fingerprint] == nil {
			refund := entry{Version: Version{l.Head.ID, l.Revised}, kind: refunded, units: units}
			l.Journal.put(&counterLog{counter: counter{fingerprint: fingerprint}, entries: []entry{refund}, until: l.Loss.Until})
			l.Journal.Open(nil, l.Loss.Until)
		}
	}
	for fingerprint, e := range old.erasures {
		if !l.Journal.logs[fingerprint].hasReset() {
			if l.erasures == nil {
				l.erasures = make(map[uint64]erasure)
			}
			l.erasures[fingerprint] = e
		}
	}
}

// partsWith returns the parts. If the lineage is sealed, it adds the presumed units to the head's share, from which
// the writer has subtracted them.
func (l *Lineage) partsWith(units map[uint64]int64) []Part {
	last := len(l.Parts) - 1
	if len(units) == 0 || last < 0 || !slices.Contains(l.Parts[last].Versions, l.Head) {
		return l.Parts
	}
	shares := sum(l.Parts[last:])
	for fingerprint, n := range units {
		c := shares[fingerprint]
		if c.expiry == 0 {
			c.expiry = l.Loss.Until
		}
		shares[fingerprint] = count{c.units + n, c.expiry}
	}
	parts := slices.Clone(l.Parts)
	others := slices.DeleteFunc(slices.Clone(parts[last].Words), func(w Word) bool { return isCount(w.Word) })
	parts[last].Words = append(others, shares.words()...)
	return parts
}

// date gives a time to a log that adoptOldTables has made from presumed units, which have no time. It does nothing to other logs.
func (log *counterLog) date(at int64, count func(cell int) (units int64, ok bool)) {
	if log.at != 0 || len(log.entries) == 0 {
		return
	}
	log.at = at
	log.entries[0].at = at
	if units, ok := count(0); ok {
		log.track(0, units)
	}
}

// hasReset reports whether the log begins with a reset. The log may be nil.
func (log *counterLog) hasReset() bool {
	return log != nil && len(log.entries) > 0 && log.entries[0].kind == reset
}

// applyOldResets applies the resets of counts that are in no journal.
func (m *merger) applyOldResets(total counts) {
	for _, sides := range [][2]*side{{&m.ours, &m.theirs}, {&m.theirs, &m.ours}} {
		own, other := sides[0], sides[1]
		for fingerprint := range own.resets {
			if c, counted := total[fingerprint]; counted && !own.lineage.Journal.logs[fingerprint].hasReset() {
				total[fingerprint] = count{own.counts[fingerprint].units, c.expiry}
			}
		}
		for fingerprint := range own.lineage.erasures {
			if c, counted := total[fingerprint]; counted && own.erasedApart(other, fingerprint) && other.erasedApart(own, fingerprint) {
				total[fingerprint] = count{own.counts[fingerprint].units + other.counts[fingerprint].units, c.expiry}
			}
		}
	}
}

// erasedApart reports whether this side has a reset of the count that the other side lacks.
func (s *side) erasedApart(other *side, fingerprint uint64) bool {
	if log := s.lineage.Journal.logs[fingerprint]; log.hasReset() {
		return !other.lineage.Covers(log.entries[0].Version)
	}
	e, erased := s.lineage.erasures[fingerprint]
	return erased && !other.lineage.Covers(e.Version)
}
