package holder

import (
	"slices"
	"time"
)

// This file has the cases in which counts may differ from the ledger.

// excused reports whether a failure may have lost the entry: it was answered just before its node crashed, or
// it was degraded.
func (l *ledger) excused(e entry) bool {
	if e.unaware { // it is in no journal, so a merge may put it in the wrong order
		return true
	}
	if e.unshared && l.reopened[e.key.partition] { // the merge finds no common state, so the fuller word stays
		return true
	}
	if e.degraded && (e.units < 0 || !e.node.up || slices.ContainsFunc(l.crashes, func(c crash) bool { return c.at >= e.at })) {
		return true
	}
	for _, c := range l.crashes {
		others := 0
		for _, at := range l.disturbances {
			if at > c.at-5000*ms && at < c.at+5000*ms {
				others++
			}
		}
		lost := c.at-e.at <= int64(time.Second) // the partition may have just moved to that node
		if others == 2 && c.spare && !c.node.sendsLineage(e.key.partition) {
			// Nothing else happens, so there is a replica. A tick may be late, and the batch before under way.
			lost = c.node == e.node && c.at-e.at <= int64(Beat)+10*ms+2*12*ms
		}
		if !c.spare && c.leftOver[e.key.partition] { // that copy stands in; its node asks the old holder, and then the new one
			lost = c.at-e.at <= int64(2*(checkCopy+Beat))
		}
		if lost && e.at <= c.at || l.isJustMerged(e, c) {
			return true
		}
	}
	return false
}

// leftOverCopies returns the partitions of which a running node has a whole copy that is neither holder nor replica.
func (l *ledger) leftOverCopies() (has [partitions]bool) {
	for _, n := range l.w.nodes {
		for i, p := range n.parts {
			if n.up && p.role == roleCopy && p.hasCopy() {
				has[i] = true
			}
		}
	}
	return has
}

// isJustMerged reports whether the entry was counted apart, and its new holder has crashed before a replica or a disk had it.
func (l *ledger) isJustMerged(e entry, c crash) bool {
	held := c.node.parts[e.key.partition]
	if e.node == c.node || held.role != roleHolder || held.lease.replica.exists() {
		return false
	}
	return slices.ContainsFunc(l.apart, func(p pause) bool {
		wasApart := l.apartSince(p.from)-int64(2*Beat) <= e.at && e.at <= c.at
		isUnsaved := p.to <= c.at && c.at-p.to <= afterRepair
		return wasApart && isUnsaved
	})
}

// afterRepair is how long the replicas need after a repair to get what was counted apart.
const afterRepair = int64(time.Second)

// apartSince returns since when nodes have been apart at that instant. If one separation begins before the replicas have
// caught up with another, the counts of the first have yet to reach all nodes, so both are one split.
func (l *ledger) apartSince(at int64) int64 {
	for _, p := range slices.Backward(l.apart) {
		if p.from < at && at <= p.to+afterRepair {
			at = p.from
		}
	}
	return at
}

// sendsLineage reports whether changes of the partition wait behind a lineage, which may take several round trips. All
// partitions with the same replica share one window.
func (n *node) sendsLineage(partition uint32) bool {
	to := n.parts[partition].lease.replica.to
	return slices.ContainsFunc(n.parts[:], func(p *Partition) bool { return p.lease.replica.to == to && p.lease.replica.stale })
}

// reliesOnOldCopy reports whether an old snapshot may stand in for the partition's holder and replica, which have both
// crashed. That ends the marking, although one of them has yet to return with later counts.
func (l *ledger) reliesOnOldCopy(partition uint32) bool {
	var crashed []crash
	for _, c := range l.crashes {
		if c.node.parts[partition].role >= roleReplica {
			crashed = append(crashed, c)
		}
	}
	if len(crashed) < 2 {
		return false
	}
	return slices.ContainsFunc(crashed, func(last crash) bool {
		diedSooner := func(c crash) bool { return c.at < last.at && !l.isMissing(c.node) }
		isOld := l.hasOldCopy[partition] || l.reopened[partition] && slices.ContainsFunc(crashed, diedSooner)
		return isOld && l.isMissing(last.node)
	})
}

// isInUnfinishedCopy reports whether a node beside the holder has units of a count, but not the lineage that they are from.
func (l *ledger) isInUnfinishedCopy(k key, holder *node) bool {
	return slices.ContainsFunc(l.w.nodes, func(n *node) bool {
		p := n.parts[k.partition]
		lacksLineage := p.copy.partial || p.lineage.Lost()
		return n != holder && n.up && lacksLineage && l.used(p, k) > 0
	})
}
