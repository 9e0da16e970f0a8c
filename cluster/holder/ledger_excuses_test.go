package holder

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/testkit/effort"
)

// This file has the cases in which counts may differ from the ledger.

// excused reports whether a failure may have lost the entry: it was answered just before its node crashed, or
// it was degraded.
func (l *ledger) excused(e entry) bool {
	if e.unaware { // it is in no journal, so a merge may put it in the wrong order
		return true
	}
	if e.unshared && l.salvaged[e.key.partition] { // the merge finds no common state, so the fuller word stays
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
		if others == 2 && c.spare {
			// Nothing else happens, so there is a backup. A tick may be late, and the batch before under way.
			lost = c.node == e.node && c.at-e.at <= int64(Beat)+10*ms+2*12*ms
		}
		if lost && e.at <= c.at {
			return true
		}
	}
	return false
}

// reliesOnOldCopy reports whether an old snapshot may stand in for the partition's holder and replica, which have both
// crashed. That ends the marking, although one of them has yet to return with later counts.
func (l *ledger) reliesOnOldCopy(partition uint32) bool {
	var crashed []*node
	for _, c := range l.crashes {
		if c.node.parts[partition].role >= roleBackup {
			crashed = append(crashed, c.node)
		}
	}
	return l.hasOldCopy[partition] && len(crashed) >= 2 && slices.ContainsFunc(crashed, l.isMissing)
}

// isInUnfinishedCopy reports whether a node beside the holder has units of a bucket, but not the history that they are from.
func (l *ledger) isInUnfinishedCopy(k key, holder *node) bool {
	return slices.ContainsFunc(l.w.nodes, func(n *node) bool {
		p := n.parts[k.partition]
		lacksHistory := p.copy.partial || p.history.Lost()
		return n != holder && n.up && lacksHistory && l.used(p, k) > 0
	})
}

// Holder and replica crash, and a third node opens their partition with an old snapshot. The counts are whole once they return.
func TestOldSnapshotStandsInAfterADoubleCrash(t *testing.T) {
	effort.Long(t)
	w, _, _ := playLedger(randomDisturbances(17523624283148), false)
	expect(t, "faults", strings.Join(w.faults, "\n"), "")
}

// A split cuts a joining node off during its first copy. It opens the partition, while the holder resets and refunds.
func TestUnfinishedCopyUndoesOnlyCorrectionsOfWindows(t *testing.T) {
	effort.Long(t)
	w, _, _ := playLedger(randomDisturbances(177200013), false)
	expect(t, "faults", strings.Join(w.faults, "\n"), "")
}
