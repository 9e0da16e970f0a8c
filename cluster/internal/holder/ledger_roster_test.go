package holder

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/storage/roster"
)

// This file gives the nodes of a ledger their rolls, as package cluster does, and checks what they say about their counts.

// calmTime is how long nothing else happens before and after a node is replaced, so that no count is lost for good.
const calmTime = 8000

// startRoster gives a starting node its roster. The node asks the others when it is ready, and then while it awaits members.
func (l *ledger) startRoster(n *node, d *disk) {
	n.roster = roster.New(n.id.Name)
	if d.saved != 0 {
		n.roster.Resume(d.roster)
	}
	n.roster.Arrive() // the nodes of a world are active from their start
	ready := false
	var ask func()
	ask = func() {
		n.deliver(func() {
			if !ready || n.roster.Awaits() {
				n.roster.Learn(l.attendance(n))
			}
			ready = true
			l.w.after(int64(time.Second), ask)
		})
	}
	l.w.after(300*ms, ask)
}

func (n *node) showRoster(others []Member) {
	var members []roster.Member
	for _, m := range others {
		members = append(members, roster.Member{Name: m.Name, Decides: m.State == Active})
	}
	n.roster.See(members)
}

// attendance returns the answers of the nodes that one can reach, itself included.
func (l *ledger) attendance(n *node) (all []roster.Attendance) {
	for _, other := range l.w.nodes {
		if other.up && !other.paused && l.w.reach(n, other) {
			all = append(all, other.roster.Attendance())
		}
	}
	return all
}

// isMissing reports whether the node is the last run of a member that is down and will return.
func (l *ledger) isMissing(n *node) bool {
	return !n.up && l.w.current(n.id.Name) == n && !slices.Contains(l.gone, n.id.Name)
}

// replace ends a node for good, and starts one with a new name. After a rename that has the disk of the first.
func (l *ledger) replace(c change) {
	w := l.w
	able := w.stable()
	if len(able) < 3 || slices.ContainsFunc(w.nodes, l.isMissing) {
		return
	}
	old := able[c.who%len(able)]
	isOnlyCopy := func(p *Partition) bool {
		b := &p.lease.replica
		lags := b.changedAt != 0 && w.now-b.changedAt > int64(time.Second)
		return p.role == roleHolder && (!b.exists() || lags)
	}
	if w.loss > 0 && slices.ContainsFunc(old.parts[:], isOnlyCopy) { // counts would be lost for good
		return
	}
	l.gone = append(l.gone, old.id.Name)
	if c.what == "rename" && c.who%2 == 0 {
		l.disks[old.id.Name].writeSnapshot(old)
		old.leave(false)
	} else {
		l.kill(able, c.who, 1)
	}
	w.after(3000*ms, func() {
		name := fmt.Sprintf("n%d", len(w.nodes))
		if c.what == "rename" {
			l.disks[name] = new(*l.disks[old.id.Name])
		}
		w.start(name)
	})
}

// restartTime is what each node takes in a rolling restart.
const restartTime = 2500

// restartAll restarts the nodes one at a time.
func (l *ledger) restartAll() {
	for i, n := range l.w.stable() {
		l.w.after(int64(i)*restartTime*ms, func() {
			if who := slices.Index(l.w.stable(), n); who >= 0 {
				l.apply(change{what: "restart", who: who})
			}
		})
	}
}

// incomplete returns the members that a list would call absent, and whether it would say that counts are lost.
func (l *ledger) incomplete() (absent []string, lost bool) {
	for _, n := range l.w.stable() {
		absent = append(absent, roster.Absent(l.attendance(n))...)
		lost = lost || slices.ContainsFunc(n.parts[:], func(p *Partition) bool { return p.role == roleHolder && p.lineage.Lost() })
	}
	slices.Sort(absent)
	return slices.Compact(absent), lost
}

// checkCompleteList compares the counts while members are down, if a list would be called complete.
func (l *ledger) checkCompleteList() {
	w := l.w
	l.quiet = true
	w.run(w.now + 12_000*ms)
	if len(w.stable()) == 0 || len(w.faults) > 0 {
		return
	}
	// No list can know what a member has counted apart before it failed. The manual says so, and the member is a fault.
	hasFailed := slices.ContainsFunc(w.stable(), func(n *node) bool { return n.peers.Placement().anyFailed() })
	// A real node that leaves with counts lists itself as failed.
	hasKept := slices.ContainsFunc(w.nodes, func(n *node) bool { return n.leaving && l.isMissing(n) && l.keptAnything(n.id.Name) })
	if (hasFailed || hasKept) && l.wasApart {
		return
	}
	if absent, lost := l.incomplete(); len(absent) == 0 && !lost {
		l.compare()
	}
}

// checkHealed fails if lists are called incomplete although all members are back. Only a cluster that has stopped as a
// whole cannot know what has become of a member that was replaced.
func (l *ledger) checkHealed() {
	absent, _ := l.incomplete()
	if l.stoppedWithoutGone {
		absent = slices.DeleteFunc(absent, func(name string) bool { return slices.Contains(l.gone, name) })
	}
	if len(absent) > 0 {
		l.w.fault("the cluster has healed, but awaits %v", absent)
	}
}
