package holder

import (
	"sync"
	"time"

	"weir/cluster/internal/merge"
	"weir/leaky"
)

// Another node may add to the same counts while a member is missing, and copies may turn up after a fork. A merge must then know
// the order of takes and corrections, so the holder keeps the [merge.Journal] open.
//
// The journal reaches the replica and the disk only with the whole lineage, which is expensive. So few entries are sent at once:
// during a failure, resets and refunds that found too few units; and at any time, resets of long windows or of lost counts, see
// applyAndNote and noteLostReset. These constants bound the rate of all other copies.

const (
	journalPace     = 2 * time.Millisecond // journalPace is the pause between two copies of a lineage, for each of its words and entries.
	minJournalPause = 4 * Beat             // minJournalPause is the shortest such pause. A new replica can become complete only during one.
	journalTrips    = 3                    // journalTrips is how many round trips to a slow copy the pause must allow.

	// A copy costs its nodes about 10 µs for each entry. At journalPace, a thousand busy partitions would take several cores just
	// when a node is missing, and make the others seem to fail too. So the partitions of a node also take turns. A turn lasts
	// shortestTurn, plus entryTurn for each entry of the journal and wordTurn for each word of the lineage.
	entryTurn    = 200 * time.Microsecond
	wordTurn     = entryTurn / 8
	shortestTurn = 10 * entryTurn
)

// turns spaces out the journal copies of all partitions of a node. Each copy takes a turn whose length grows with its size. A
// journal logs the recent changes of a partition's counters, and sending it to the replica is expensive.
type turns struct {
	mu  sync.Mutex
	end int64 // end is when the last turn ends, on the steady clock. mu protects it.
}

// take queues a turn of that length behind all earlier turns, and returns its end.
func (t *turns) take(now int64, length time.Duration) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = max(t.end, now) + int64(length)
	return t.end
}

// journaling is what the holder keeps to pace the sending of the journal to the replica and the disk. Its times are on the steady
// clock.
type journaling struct {
	// unreplicated is true if the journal has entries that the replica and the disk lack.
	unreplicated bool
	// dueAt is the earliest time for replicating the journal again, unless that is urgent. 0 means as soon as possible.
	dueAt int64
	// turnEnd is the end of the turn that the last copy of the journal took among all partitions of the node, unless that copy
	// was urgent. The next copy waits for it.
	turnEnd int64
	// missedAt is when the journal was last opened or kept open, usually because a member was missing. The journal closes no
	// sooner than foldAfter later.
	missedAt int64
}

// journals reports whether the journal may need the action. It must be quick for the usual action on an undisturbed partition.
func (p *Partition) journals(action leaky.Action, check *leaky.Check, at int64) bool {
	switch {
	case p.disturbed(), action == leaky.Reset:
		return changesCount(action, check)
	case action == leaky.Refund:
		return changesCount(action, check) && !merge.FindsUnits(p.table, check, at)
	}
	return false
}

// changesCount reports whether the action can change a counter, the only kind of count that the journal covers.
func changesCount(action leaky.Action, check *leaky.Check) bool {
	if action == leaky.Peek || !check.Rule.Traits().Counts {
		return false
	}
	return action == leaky.Reset || !check.Rule.Bans()
}

// disturbed reports whether another node may have changes of this partition: the journal is open, or members are missing.
func (p *Partition) disturbed() bool { return p.lineage.Journal.IsOpen() || p.peers.missesMembers() }

// applyAndNote applies an action to a counter, and enters it in the journal. An undisturbed holder enters only resets, and
// refunds that find too few units. It may have been replaced a moment ago, and the new holder may have the other units.
func (p *Partition) applyAndNote(action leaky.Action, check *leaky.Check, at int64) leaky.Result {
	p.noting.Lock()
	defer p.noting.Unlock()
	before := merge.Before(p.table, check, at)
	res := p.apply(action, check, at, true)
	overdraws, disturbed := before.Overdraws(action, check.Cost), p.disturbed()
	if !overdraws && !disturbed {
		return res
	}
	p.changing.Lock()
	defer p.changing.Unlock()
	next := merge.Version{ID: p.lineage.Head.ID, Number: p.lineage.Head.Number + 1}
	if !p.lineage.Journal.Note(next, p.table, &before, action, check.Cost, at) {
		return res
	}
	p.lineage.Head = next
	// If this node fails now, the caller repeats a reset at the replica, so the replica should have the entry at once. Short
	// windows are left out, because some programs reset them with every login.
	repeatable := action == leaky.Reset && before.Units() > 0 && check.Rule.Window() >= 24*time.Hour
	if urgent := overdraws && disturbed; urgent || repeatable {
		p.replicateJournal()
	} else {
		p.journaling.unreplicated = true
	}
	return res
}

// noteLostReset notes a reset in a partition that has lost its counts, so that the reset also applies if they return. It leaves
// out windows below an hour, and those whose lost units would have returned by now.
func (p *Partition) noteLostReset(check *leaky.Check, at int64) {
	if penalty := check.Penalty; penalty != nil { // A penalty may be long, whatever the window is.
		ended := p.lineage.ResetLost(penalty.End(), false)
		forgotten := p.lineage.ResetLost(penalty.Repeats(), false)
		if ended || forgotten {
			p.replicateJournal()
		}
	}
	window := check.Rule.Window()
	if window < time.Hour || at-p.lineage.Loss.At >= int64(window) {
		return
	}
	if p.lineage.ResetLost(check.Fingerprint, check.Rule.Traits().Counts) {
		p.replicateJournal()
	}
}

// replicateJournal has the lineage, with its journal, sent to the copies and written to the disk. Unlike revised, it does not
// postpone the fold.
func (p *Partition) replicateJournal() {
	j := &p.journaling
	p.unsaved.revised = true
	if p.sendsLongLineage() {
		// If each correction started the transfer again, a lineage of several chunks would never arrive.
		j.unreplicated, j.dueAt = true, 0
		return
	}
	p.lineage.Revise()
	p.lease.replica.revise()
	p.lease.next.revise()
	pause := max(time.Duration(p.lineage.Words()+p.lineage.Journal.Entries())*journalPace, minJournalPause)
	pause = max(pause, journalTrips*max(p.lease.replica.trip, p.lease.next.trip))
	j.unreplicated, j.dueAt = false, p.peers.lastTick.Load()+int64(pause)
}

// sendsLongLineage reports whether a lineage that takes several batches is on its way to a copy.
func (p *Partition) sendsLongLineage() bool {
	return p.lease.replica.chunks.split || p.lease.next.chunks.split
}

// replicaIsCrowded reports whether the send window to the replica is full. A lineage would then have to wait, and hold up all
// later changes.
func (p *Partition) replicaIsCrowded() bool {
	replica := &p.lease.replica
	return replica.exists() && p.peers.flows.isFull(p.now, replica.to)
}

// maintainJournal opens the journal while members are missing, and replicates it when that is due.
func (p *Partition) maintainJournal() {
	j, missing := &p.journaling, p.peers.missesMembers()
	if missing {
		p.openJournal()
	}
	switch {
	case !j.unreplicated, p.sendsLongLineage():
	case j.dueAt == 0 && p.disturbed(): // An urgent copy was postponed.
		p.replicateJournal()
	case missing && p.now >= max(j.dueAt, j.turnEnd) && !p.replicaIsCrowded():
		p.replicateJournal()
		entries, words := time.Duration(p.lineage.Journal.Entries()), time.Duration(p.lineage.Words())
		j.turnEnd = p.peers.journals.take(p.now, shortestTurn+entries*entryTurn+words*wordTurn)
	}
}

// outdateCopies raises the version of a holder that steps down above its replica's, which may lack entries of the journal.
// Otherwise a new holder that has merged the replica's copy would decline this node's copy.
func (p *Partition) outdateCopies() {
	if p.role == roleHolder && p.lineage.Journal.Entries() > 0 {
		p.lineage.Head.Number++
	}
}

// openJournal keeps the journal open until the missing members are back, or the present counts have expired.
func (p *Partition) openJournal() {
	p.journaling.missedAt = p.now
	missing, at := p.peers.missingMembers(), p.clock()
	if j := &p.lineage.Journal; j.Until <= at+int64(foldAfter) || !j.Awaits(missing) {
		j.Open(missing, p.countsEnd(at))
	}
}

// tidyJournal closes the journal once no copy can turn up that its entries would concern. stable is true if the partition's
// situation, lineage and copies have not changed for foldAfter, and no offered copy is arriving.
func (p *Partition) tidyJournal(stable bool, at int64) {
	p.maintainJournal()
	j := &p.lineage.Journal
	switch {
	case !stable || p.now-p.journaling.missedAt < int64(foldAfter) || p.confirmedAtPause != p.peers.CountPauses(p.now):
	case !j.IsOpen():
		j.Forget(at - int64(foldAfter))
	case at >= j.Until, !p.lineage.Lost() && p.peers.reachesAll(j.Members):
		p.lineage.CloseJournal()
		p.replicateJournal()
	}
}
