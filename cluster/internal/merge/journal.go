package merge

import (
	"maps"
	"slices"
	"time"

	"weir/leaky"
	"weir/shard"
)

// Holders keep their journals until 40 seconds after all nodes are back, or else until the running periods end. The command weir
// dismiss does not close them.
//
// The order of a take and a correction is unknown for:
//
//   - calls in the first moment of a failure, usually 0.1 seconds, or 0.2 if the cluster was resting: the node has not
//     noticed the failure, so it keeps no journal yet.
//   - the last calls of a killed node: it saves a journal at most every 0.2 seconds, and 5,000 entries of all journals
//     a second. With many busy counts, the saved journal can be minutes old.
//   - calls that lie close together, on a busy count: the journal has at most 16 entries for a count, or 6 when it is
//     full.
//   - counts without corrections, beyond the first 256 of a partition: the journal has no capacity for more. That is about
//     260,000 counts in a cluster.
//   - counts that refunds have brought back to 0, beyond the first 16 of a partition: unauthenticated clients can invent any number.

// Journal has the recent changes of counters with their times, so that a merge can put the changes of separate lineages in order.
// It always notes resets, and refunds that find too few units. While it is open, it notes all other changes too.
//
// A journal may lack any change. [counterLog.catchUp] then finds the difference to the table, and gives it the time that favors
// the customer.
type Journal struct {
	// Since is when the present writer's lineage began, on the deciding clock. It is 0 if that is unknown. A merge gives this
	// time to the lineage's takes of counters that have no log.
	Since   int64
	Until   int64    // Until is when the journal closes at the latest. It is 0 if the journal is closed.
	Members []uint32 // Members has the IDs of the nodes for whose return the journal stays open.

	logs map[uint64]*counterLog // logs has the log of each counter, by the counter's fingerprint.
}

// These constants bound the number of logs in a journal. A less important log is opened only below a lower bound, which leaves
// capacity for the others.
const (
	maxLogs       = 1024 // maxLogs applies to corrections of counts that last an hour or more.
	maxMinorLogs  = 256  // maxMinorLogs applies to takes, and to corrections of other counts.
	maxClosedLogs = 16   // maxClosedLogs replaces maxMinorLogs while the journal is closed. Some programs reset a count with every login.
)

// IsOpen reports whether the journal notes all changes.
func (j *Journal) IsOpen() bool { return j.Until != 0 }

// Open keeps the journal open until these members are back, but at most until that instant.
func (j *Journal) Open(members []uint32, until int64) {
	j.Members = Origin{Members: j.Members}.join(Origin{Members: members}).Members
	j.Until = max(j.Until, until)
}

// Awaits reports whether the journal stays open for all these members.
func (j *Journal) Awaits(members []uint32) bool {
	return !slices.ContainsFunc(members, func(m uint32) bool { return !slices.Contains(j.Members, m) })
}

// Entries returns the number of entries.
func (j *Journal) Entries() (n int) {
	for _, log := range j.logs {
		n += len(log.entries)
	}
	return n
}

// Forget drops the logs that have not changed since that instant.
func (j *Journal) Forget(since int64) {
	j.drop(func(log *counterLog) bool { return log.at < since })
}

// Backdate moves the times of all changes back by a duration.
func (j *Journal) Backdate(by time.Duration) {
	backdate := func(at *int64) {
		if *at != 0 { // 0 means that the time is unknown.
			*at -= int64(by)
		}
	}
	backdate(&j.Since)
	for _, log := range j.logs {
		backdate(&log.at)
		for i := range log.entries {
			backdate(&log.entries[i].at)
		}
	}
}

func (j *Journal) drop(unwanted func(*counterLog) bool) {
	maps.DeleteFunc(j.logs, func(_ uint64, log *counterLog) bool { return unwanted(log) })
	if len(j.logs) == 0 {
		j.logs = nil
	}
}

func (j *Journal) put(log *counterLog) {
	if j.logs == nil {
		j.logs = make(map[uint64]*counterLog)
	}
	j.logs[log.fingerprint] = log
}

func (j *Journal) clone() Journal {
	c := Journal{Since: j.Since, Until: j.Until, Members: j.Members}
	for _, log := range j.logs {
		twin := *log
		twin.cells = slices.Clone(log.cells)
		twin.entries = slices.Clone(log.entries)
		c.put(&twin)
	}
	return c
}

// trackTable notes the units that the table has after a merge, so that catchUp does not enter them as new changes.
func (j *Journal) trackTable(t *shard.Table, now int64) {
	for _, log := range j.logs {
		for i, c := range log.cells {
			log.cells[i].units = log.count(t, c.number, now)
		}
	}
}

// CloseJournal closes the journal, and forgets all corrections.
func (l *Lineage) CloseJournal() {
	l.Journal, l.erasures = Journal{}, nil
	if !l.Lost() {
		l.Loss = Loss{}
	}
}

// CounterState is the state of a counter just before an action. [Before] returns it. The journal compares it with the table
// afterwards, to log what the action has changed. A cell counts one part of a rolling window, and other counters have only the
// cell 0.
type CounterState struct {
	// counter identifies the counter's words in the table.
	counter
	present int                 // present is the number of the cell that a take would change.
	units   [maxLiveCells]int64 // units has the units of each cell, by the cell's age. Index 0 is the present cell.
	// lapsed is true if the table still has the count of a fixed window that has ended. The journal enters that end as a reset.
	lapsed bool
	// until is when units that are taken now will have returned, on the deciding clock. The counter's log is kept until then.
	until int64
	// lasting is true if the window is an hour or more. A nearly full journal then still logs the counter's refunds and resets,
	// up to maxLogs.
	lasting bool
}

// Before reads the state of the check's count, which must be a counter. Apply the action next, and then pass the state to
// [Journal.Note]. Nothing else may change that counter meanwhile.
func Before(t *shard.Table, check *leaky.Check, now int64) CounterState {
	c := CounterState{counter: counterOf(check), lasting: check.Rule.Window() >= time.Hour}
	c.present = c.presentCell(t, check, now)
	c.until = now + int64(c.life(check))
	c.lapsed = c.hasLapsed(t, now)
	for age := range c.liveCells() {
		c.units[age] = c.count(t, older(c.present, age), now)
	}
	return c
}

// Units returns what the counter had before the action.
func (c *CounterState) Units() (units int64) {
	for _, n := range c.units {
		units += n
	}
	return units
}

// Overdraws reports whether the action may concern more units than the counter had, and so units that another lineage has taken.
func (c *CounterState) Overdraws(action leaky.Action, cost int64) bool {
	if action == leaky.Refund {
		return cost > c.Units()
	}
	return action == leaky.Reset
}

// Note enters an action that has just been applied, as the version v. c is the counter's state from before the action. Note
// returns false if the action needs no entry, or the journal is full.
func (j *Journal) Note(v Version, t *shard.Table, c *CounterState, action leaky.Action, cost, now int64) bool {
	gained := c.count(t, c.present, now) - c.units[0]
	refunds := action == leaky.Refund && cost > 0
	corrects := refunds || action == leaky.Reset
	if !corrects && gained <= 0 {
		return false
	}
	empties := refunds && cost == c.Units()
	log := j.logFor(c, corrects && !empties)
	if log == nil {
		return false
	}
	if full := len(log.entries) >= maxEntries; full && action != leaky.Reset {
		return false
	}
	log.layout = c.layout
	log.catchUp(v, c.lapsed, now, c.unitsIn)
	log.until = max(log.until, c.until)
	e := entry{Version: v, at: now, cell: c.present, applied: gained}
	switch action {
	case leaky.Reset:
		e.kind = reset
	case leaky.Refund:
		e.kind, e.units = refunded, min(cost, maxUnits)
	default:
		e.kind, e.units = taken, gained
	}
	log.add(e)
	log.track(c.present, c.units[0]+gained)
	for age := 1; age < c.liveCells() && corrects; age++ {
		cell := older(c.present, age)
		if left := c.count(t, cell, now); left != c.units[age] {
			log.add(entry{Version: v, at: now, cell: cell, kind: removed, applied: left - c.units[age]})
			log.track(cell, left)
		}
	}
	log.dropReturned(c.present)
	log.shorten(v.ID, len(j.logs))
	if empties && log.cancelsOut(v.ID) && j.isFlooded(v.ID) {
		delete(j.logs, log.fingerprint)
	}
	return true
}

// isFlooded reports whether many logs cancel out, as after a flood of refunded requests with invented keys. A few such logs must
// stay: across a split, their refund may have been meant for the other side's take.
func (j *Journal) isFlooded(head uint64) bool {
	n := 0
	for _, log := range j.logs {
		if log.cancelsOut(head) {
			n++
		}
	}
	return n > maxClosedLogs
}

// Ignore notes that the counter has changed since its last entry only by units of other lineages. catchUp then does not enter the
// difference.
func (j *Journal) Ignore(c *CounterState) {
	if log := j.logs[c.fingerprint]; log != nil {
		log.cells = nil
	}
}

// unitsIn returns the units that a cell had before the action. ok is false if the cell was not live.
func (c *CounterState) unitsIn(cell int) (units int64, ok bool) {
	if age := ageOf(cell, c.present); age < c.liveCells() {
		return c.units[age], true
	}
	return 0, false
}

// logFor returns the log of a counter, which it opens if necessary. It returns nil if the journal is full.
func (j *Journal) logFor(c *CounterState, corrects bool) *counterLog {
	if log := j.logs[c.fingerprint]; log != nil {
		return log
	}
	limit := maxMinorLogs
	switch {
	case corrects && c.lasting:
		limit = maxLogs
	case !j.IsOpen():
		limit = maxClosedLogs
	}
	if len(j.logs) >= limit {
		return nil
	}
	log := &counterLog{counter: c.counter}
	j.put(log)
	return log
}
