package merge

import (
	"slices"

	"weir/leaky"
)

// counterLog is a journal's log of one counter. Its times are on the deciding clock.
type counterLog struct {
	counter
	// entries has the changes in the order of their times. Only the first can be a reset.
	entries []entry
	// cells has the units that the table had at the instant at. catchUp finds missed changes by comparing with them.
	cells []cell
	// at is the time of the latest entry, fork or merge. No new entry is earlier. It is 0 until the account has seen the table.
	at int64
	// until is when all units of the counter will have returned. The account can be dropped then.
	until int64
}

type cell struct {
	number int
	units  int64
}

// entry is a change of a cell by one lineage.
type entry struct {
	Version
	at      int64 // at is when the change happened, on the deciding clock.
	units   int64 // units is the number of units that were asked for.
	applied int64 // applied is by how many units the lineage's share has really changed. It is negative for a fall.
	cell    int
	kind    entryKind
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

// maxEntries bounds an account to which many lineages have written.
const maxEntries = 256

// add appends an entry. Nothing before a reset matters any more.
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

// catchUp enters the changes that the account has missed up to an instant. A rise gets the earliest time at which it
// may have happened, and a fall the latest, so that corrections remove all that they may have concerned.
//
// The end of a span is a reset. It gets the earliest time, because another lineage may have begun the next one.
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

// cancelsOut reports whether the count is 0, after takes of the head and refunds that have given exactly these back.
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

// dropReturned forgets the cells that no longer count. Another lineage may be some cells ahead.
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

// shorten joins two similar entries of the head if the account is long, those that are closest in time. Takes get the
// earlier time, and all else the later one. The fewer accounts a journal has, the longer each may be.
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
