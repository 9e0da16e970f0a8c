package merge

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A merge can undo a refund or a reset in these cases.
//
// For period, fixed and rolling:
//
//   - More than 1,024 counts of one partition are corrected during the failure, or more than 256 whose span is below an
//     hour.
//   - A clock jumps during the failure.
//   - Each side of a split settles reservations that the other side made, while one of them keeps no journal, or
//     has refunded that count and 16 others of its partition to 0.
//
// For a window, after a split:
//
//   - Both sides have corrected the count.
//   - All its units would have returned within 30 seconds anyway.
//   - The other side had only an unfinished copy of the partition, which has words but no lineage.
//
// For a penalty of block_for, after a split:
//
//   - The penalty began on one side, and the reset was made on the other. The key is then shut out again when the sides
//     reunite.
//
// For a window that was lost with its holder and replica:
//
//   - A refund can always be undone.
//   - A reset can be undone if the window is shorter than an hour, or if the count's partition has had 128 resets
//     already.

// sameTime is how much later than a refund another lineage's take may seem, and still be the take that the refund was meant for.
// The clocks of two nodes are not compared exactly.
const sameTime = int64(time.Second)

// replay returns the units that each affected cell would have if one node had applied all entries in order. shares has the sums
// of the merged shares. Units in them that no entry explains count first if they are takes. If they are refunds, they count just
// before the next entry of a merge, or else at the end.
func (log *counterLog) replay(shares counts) map[int]int64 {
	units := log.unexplained(shares)
	owed := make(map[int]int64)
	for cell, n := range units {
		units[cell], owed[cell] = max(n, 0), max(-n, 0)
	}
	pay := func(cell int) { units[cell], owed[cell] = max(units[cell]-owed[cell], 0), 0 }
	var unmet []entry // unmet has the recent refunds, each with the units that it has not found.
	for _, e := range log.entries {
		switch e.kind {
		case taken:
			units[e.cell] += e.units
			unmet = slices.DeleteFunc(unmet, func(refund entry) bool { return e.at-refund.at > sameTime })
			for i := range unmet {
				if unmet[i].ID != e.ID {
					back := min(unmet[i].units, e.units, units[e.cell])
					unmet[i].units -= back
					units[e.cell] -= back
				}
			}
		case refunded:
			for age := range log.liveCells() {
				cell := older(e.cell, age)
				back := min(e.units, units[cell])
				e.units -= back
				units[cell] -= back
			}
			unmet = append(unmet, e)
		case reset:
			for age := range log.liveCells() {
				cell := older(e.cell, age)
				units[cell], owed[cell] = 0, 0
			}
		case vanished:
			units[e.cell] -= min(e.units, units[e.cell])
		case settled:
			pay(e.cell)
		}
	}
	for cell := range owed {
		pay(cell)
	}
	return units
}

// unexplained returns, for each cell that an entry can change, the units in shares that no entry accounts for. They are negative
// if refunds have no entry.
func (log *counterLog) unexplained(shares counts) map[int]int64 {
	units := make(map[int]int64)
	for _, e := range log.entries {
		for age := range log.liveCells() {
			cell := older(e.cell, age)
			units[cell] = shares[log.word(cell)].units
		}
	}
	for _, e := range log.entries {
		units[e.cell] -= e.applied
	}
	return units
}

// settle replaces the sums in total by the results of a replay, and returns the journal of the merged lineage. It enters each
// difference as a settled entry, which a later replay undoes. So it does no harm if two holders merge the same copies.
func (m *merger) settle(total counts) Journal {
	ours, theirs := &m.ours.lineage.Journal, &m.theirs.lineage.Journal
	merged := Journal{Since: ours.Since, Until: ours.Until, Members: ours.Members}
	merged.Open(theirs.Members, theirs.Until)
	for _, j := range []*Journal{ours, theirs} {
		for fingerprint, log := range j.logs {
			if merged.logs[fingerprint] == nil && log.until > m.now {
				merged.put(m.joinLogs(log.counter, total))
			}
		}
	}
	// The order must be fixed, because two logs can have the same cell.
	for _, fingerprint := range slices.Sorted(maps.Keys(merged.logs)) {
		log := merged.logs[fingerprint]
		m.settleLog(log, log.replay(total), total)
	}
	// A negative sum becomes 0. It gets a log, because the units that its refunds concern may be in a third copy.
	for fingerprint, c := range total {
		if c.units < 0 && c.expiry > m.now && len(merged.logs) < maxLogs {
			log := &counterLog{counter: counter{fingerprint: fingerprint}, until: c.expiry}
			m.settleLog(log, map[int]int64{0: 0}, total)
			merged.put(log)
		}
	}
	return merged
}

// settleLog sets the cells in total to the result of a replay, and enters each difference in the log.
func (m *merger) settleLog(log *counterLog, result map[int]int64, total counts) {
	log.at = max(log.at, m.now)
	for _, cell := range slices.Sorted(maps.Keys(result)) {
		if units, c := result[cell], total[log.word(cell)]; units != c.units {
			log.add(entry{Version: m.version, cell: cell, kind: settled, applied: units - c.units})
			log.track(cell, units)
			total[log.word(cell)] = count{units, cmp.Or(c.expiry, log.until)}
		}
	}
	log.shorten(m.version.ID, 1)
}

// joinLogs returns the merged log of a counter. It takes the entries of each lineage from the side that has its newer share.
func (m *merger) joinLogs(c counter, total counts) *counterLog {
	joined := &counterLog{counter: c}
	ours, theirs := m.ours.lineage.Journal.logs[c.fingerprint], m.theirs.lineage.Journal.logs[c.fingerprint]
	switch {
	case theirs == nil:
		joined.include(ours, ours.usableWith(m.theirs.lineage))
		joined.includeUnseen(&m.theirs, &m.ours, total, m.now)
	case ours == nil:
		joined.include(theirs, theirs.usableWith(m.ours.lineage))
		joined.includeUnseen(&m.ours, &m.theirs, total, m.now)
	default:
		theirsIsNewer := func(e entry) bool { return m.theirs.numbers[e.ID] > m.ours.numbers[e.ID] }
		joined.include(ours, func(e entry) bool { return !theirsIsNewer(e) })
		joined.include(theirs, theirsIsNewer)
	}
	entries := joined.entries
	for i := range entries {
		entries[i].at = cmp.Or(entries[i].at, m.now) // Presumed units have no time, see migrate.go.
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.Number, b.Number)) })
	joined.entries = nil
	for _, e := range entries {
		joined.add(e)
	}
	return joined
}

// usableWith returns a filter for the entries that remain after a merge with l, a lineage that has no log of this counter. If l
// has seen a correction that found too few units, that correction must not apply again, because nothing shows which of l's takes
// came later. The filter then drops all entries that l covers, and all settled entries, so that their effect stays.
func (log *counterLog) usableWith(l *Lineage) func(entry) bool {
	knowsCorrection := slices.ContainsFunc(log.entries, func(e entry) bool {
		foundTooFew := e.kind == refunded && e.units > -e.applied
		overdrew := foundTooFew || e.kind == reset
		return overdrew && l.Covers(e.Version)
	})
	if !knowsCorrection {
		return func(entry) bool { return true }
	}
	return func(e entry) bool { return e.kind != settled && !l.Covers(e.Version) }
}

// include adds the wanted entries of another log.
func (log *counterLog) include(other *counterLog, wanted func(entry) bool) {
	// A log that a merge has opened may have too simple a layout, because the merge does not know the rule.
	log.layout = max(log.layout, other.layout)
	log.until = max(log.until, other.until)
	for _, c := range other.cells {
		log.track(c.number, 0)
	}
	for _, e := range other.entries {
		if wanted(e) {
			log.entries = append(log.entries, e)
		}
	}
}

// includeUnseen adds entries for the changes of from, a side without a log, as far as the other side lacks them. Their times
// favor the customer, as in [counterLog.catchUp].
func (log *counterLog) includeUnseen(from, other *side, total counts, now int64) {
	l := from.lineage
	if other.lineage.Covers(l.Head) {
		return
	}
	for _, c := range log.cells {
		word := log.word(c.number)
		unseen := total[word].units - other.counts[word].units
		e := entry{Version: l.Head, cell: c.number}
		if unseen < 0 {
			e.kind, e.at, e.units, e.applied = vanished, cmp.Or(l.Saved, now), -unseen, unseen
		} else if own := min(unseen, from.sinceFork[word].units); own > 0 {
			e.kind, e.at, e.units, e.applied = taken, l.Journal.Since, own, own
		} else {
			continue
		}
		log.entries = append(log.entries, e)
	}
}
