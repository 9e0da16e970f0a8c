package merge

import (
	"slices"

	"weir/leaky"
)

// counterLog is a journal's log of the changes of one counter. Its times are on the deciding clock. A merge replays the logs of
// two copies in the order of time, so that refunds and resets apply to the right units.
type counterLog struct {
	// counter identifies the counter's words in the table.
	counter
	// entries has the changes in the order of their times. Only the first can be a reset.
	entries []entry
	// cells has the units that the table had at the instant at, for each part of the counter's window. catchUp finds missed
	// changes by comparing with them.
	cells []cell
	// at is the time of the latest entry, fork or merge. No new entry is earlier. It is 0 until the log has seen the table.
	at int64
	// until is when all units of the counter will have returned. The log can be dropped then.
	until int64
}

// cell is the number of units in one tally of a counter. A counter with a single tally has only the cell 0.
type cell struct {
	// number says which part of a rolling window the cell counts. The cell's fingerprint follows from it.
	number int
	units  int64
}

// entry is a change of a counter by one lineage, which is a series of changes with one writer at a time. A merge replays the
// entries of both copies in the order of their times.
type entry struct {
	// Version names the lineage, and the number of this change in it. It shows whether another copy has the change already.
	Version
	at int64 // at is when the change happened, on the deciding clock.
	// units is the number of units that were asked for. A replay applies these, because a refund may find more units then.
	units int64
	// applied is by how many units the lineage's share has really changed. It is negative for a fall. A replay subtracts it
	// first, so that the change does not count twice.
	applied int64
	// cell is the number of the part of a rolling window that has changed. It is 0 for other counters.
	cell int
	// kind says what has happened, such as a take, a refund or a reset, and so how a replay applies the entry.
	kind entryKind
}

type entryKind uint8

const (
	taken    entryKind = iota // taken adds units to its cell.
	refunded                  // refunded takes units from its cell, and then from older ones.
	reset                     // reset empties its cell and all older ones.
	vanished                  // vanished takes units from its cell alone, at an unknown time up to that of the entry.
	removed                   // removed notes what the refund or reset before it has taken from an older cell.
	settled                   // settled is made by a merge, so that the sum of the shares equals the result of a replay.
	entryKinds
)

// maxUnits keeps sums from overflowing.
const maxUnits = leaky.MaxTallyUnits

// maxEntries bounds a log to which many lineages have written.
const maxEntries = 256

// add appends an entry, and raises its time to that of the log if necessary. A reset replaces all earlier entries.
func (log *counterLog) add(e entry) {
	log.at = max(log.at, e.at)
	e.at = log.at
	if e.kind == reset {
		log.entries = nil
	}
	log.entries = append(log.entries, e)
}

// track notes the units that the table has in a cell.
func (log *counterLog) track(number int, units int64) {
	for i := range log.cells {
		if log.cells[i].number == number {
			log.cells[i].units = units
			return
		}
	}
	log.cells = append(log.cells, cell{number, units})
}

// catchUp enters the changes that the log has missed up to an instant, as while the journal was closed or full. count returns the
// present units of a cell. The real times are unknown, so they favor the customer: a rise gets the earliest time at which it may
// have happened, and a fall the latest. Corrections then remove all units that they may have concerned.
//
// lapsed is true if the counter's span has ended, which counts as a reset. That reset gets the earliest time that the log allows,
// because another lineage may have begun the next span.
func (log *counterLog) catchUp(head Version, lapsed bool, until int64, count func(cell int) (units int64, ok bool)) {
	log.date(until, count)
	if lapsed {
		log.add(entry{Version: head, at: until / 2, kind: reset})
		log.track(0, 0)
	}
	var falls []entry
	for i, c := range log.cells {
		units, ok := count(c.number)
		if !ok || units == c.units {
			continue
		}
		log.cells[i].units = units
		if gap := units - c.units; gap > 0 {
			log.add(entry{Version: head, cell: c.number, kind: taken, units: gap, applied: gap})
		} else {
			falls = append(falls, entry{Version: head, at: until, cell: c.number, kind: vanished, units: -gap, applied: gap})
		}
	}
	for _, e := range falls {
		log.add(e)
	}
}

// cancelsOut reports whether the count is 0, and the log has only takes of the head's lineage and refunds of exactly those units.
func (log *counterLog) cancelsOut(head uint64) bool {
	if slices.ContainsFunc(log.cells, func(c cell) bool { return c.units != 0 }) {
		return false
	}
	var asked, applied int64
	for _, e := range log.entries {
		switch {
		case e.ID != head:
			return false
		case e.kind == taken:
			asked += e.units
		case e.kind == refunded:
			asked -= e.units
		case e.kind != removed:
			return false
		}
		applied += e.applied
	}
	return asked == 0 && applied == 0
}

// dropReturned forgets the cells of a rolling counter whose units have returned. It keeps cells that lie shortly after the
// present one, because another lineage may be some cells ahead.
func (log *counterLog) dropReturned(present int) {
	if log.layout != manyCells {
		return
	}
	returned := func(number int) bool {
		age := ageOf(number, present)
		return maxLiveCells <= age && age < leaky.CellNumbers-maxLiveCells
	}
	log.entries = slices.DeleteFunc(log.entries, func(e entry) bool { return returned(e.cell) })
	log.cells = slices.DeleteFunc(log.cells, func(c cell) bool { return returned(c.number) })
}

// shorten keeps a log small by joining two of the head's entries that have the same kind and cell, and are closest in time.
// Joined takes get the earlier time, and all other entries the later one, which favors the customer. logs is the number of logs
// in the journal: the fewer there are, the longer each may be.
func (log *counterLog) shorten(head uint64, logs int) {
	if len(log.entries) <= min(max(maxLogs/logs, 6), 16) {
		return
	}
	first, second := -1, -1
	for i, e := range log.entries {
		if e.ID != head {
			continue
		}
		next := slices.IndexFunc(log.entries[i+1:], func(o entry) bool { return o.ID == head && o.kind == e.kind && o.cell == e.cell })
		if next < 0 {
			continue
		}
		next += i + 1
		if first < 0 || log.entries[next].at-e.at < log.entries[second].at-log.entries[first].at {
			first, second = i, next
		}
	}
	if first < 0 {
		return
	}
	kept, dropped := second, first
	if log.entries[first].kind == taken {
		kept, dropped = first, second
	}
	log.entries[kept].units = min(log.entries[kept].units+log.entries[dropped].units, maxUnits)
	log.entries[kept].applied += log.entries[dropped].applied
	log.entries = slices.Delete(log.entries, dropped, dropped+1)
}
