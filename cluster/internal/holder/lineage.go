package holder

import (
	"time"

	"weir/cluster/internal/merge"
	"weir/leaky"
)

// foldAfter is how long all members must have been reachable before the holder trusts that they have offered their copies. It
// then folds the lineage, which frees the memory of its parts.
const foldAfter = 30 * time.Second

// fork begins a new lineage, because this node becomes the holder without a grant, and may lack changes that another node has. If
// this node has no copy and the cluster has lost a member, fork notes the counts as lost.
func (p *Partition) fork() {
	p.discardPartialCounts()
	at := p.clock()
	p.lineage.Fork(p.newLineageID(at), p.table, p.peers.MemberIDs(p.now), at)
	since, broken := p.brokenSince(at)
	if broken && !p.hasCopy() {
		p.lineage.Loss = merge.Loss{At: at, Since: since, Until: p.countsEnd(at)}
	}
	if broken || p.hasCopy() || p.peers.missesMembers() {
		p.openJournal()
		p.lineage.Journal.Since = at
	}
	p.unsaved.replaces = p.unsaved.replaces || !p.hasCopy()
	p.revised()
}

func (p *Partition) newLineageID(at int64) uint64 {
	p.lineages++
	return merge.NewID(at, hash(p.peers.self, p.id, p.lineages, at))
}

// revised notes a change of the lineage, so that the copies and the disk get it. It also postpones the fold.
func (p *Partition) revised() {
	p.lease.replica.revise()
	p.lease.next.revise()
	p.unsaved.revised, p.stableSince = true, p.now
}

// brokenSince returns when the cluster last lost a member, on the deciding clock. ok is false if this node knows of no such
// loss. A partition without any copy is then a new one.
func (p *Partition) brokenSince(at int64) (since int64, ok bool) {
	brokenAt, ok := p.peers.lastBreak()
	return at - (p.now - brokenAt), ok
}

// countsEnd returns the instant by which all counts that the cluster may have now will have expired.
func (p *Partition) countsEnd(at int64) int64 {
	return max(at+int64(p.peers.countsLast(p.now)), p.room.PeriodsOrSlotsUntil())
}

// inheritLoss makes a new holder keep degrading the answers of a partition whose lineage shows lost counts.
func (p *Partition) inheritLoss() {
	p.lostAt = 0
	if p.lineage.Lost() {
		p.lostAt = p.lineage.Loss.At
	}
	p.reviewLost()
}

// reviewLost stops degrading answers for lost counts once no member is missing, and no more counts are on their way.
func (p *Partition) reviewLost() {
	if p.lostAt == 0 || p.peers.Placement().anyFailed() {
		return
	}
	if !p.lineage.Lost() || !p.peers.AwaitsMembers(p.now) && !p.peers.awaitsCopies(p.now) && len(p.lease.arrivals) == 0 {
		p.lostAt = 0
	}
}

// Lost reports whether the check's count may lack units that only other members have. There are two cases. The previous holder is
// slow, and has yet to offer its counts. Or the partition was opened less than a window ago, and the missing members are neither
// back nor forgotten.
func (p *Partition) Lost(check *leaky.Check, at int64) bool {
	if p.contested {
		return true
	}
	return p.lostAt != 0 && at-p.lostAt < int64(check.Rule.Window())
}

// Dismiss forgets that the partition lacks counts. It returns false if this node is not the holder, or no counts were lost.
func (p *Partition) Dismiss(now int64) bool {
	if p.role != roleHolder || !p.lineage.Lost() {
		return false
	}
	p.now, p.lostAt = now, 0
	p.lineage.Dismiss()
	p.revised()
	return true
}

// Tidy frees what the lineage no longer needs, and ends losses that are over. Call it every few seconds. It reports whether the
// partition needs a tick.
func (p *Partition) Tidy(now int64) bool {
	p.now = now
	at := p.clock()
	p.lineage.Prune(p.table, at)
	p.unsaved.bound(p.table)
	p.reviewUsedOnce(at)
	if p.role != roleHolder {
		return false
	}
	if p.reviewLost(); at >= p.lineage.Loss.Until {
		p.Dismiss(now)
	}
	// No count can have vanished, so the partition was simply a new one.
	if p.lineage.Lost() && len(p.lease.arrivals) == 0 && p.peers.intact(now) {
		p.Dismiss(now)
	}
	stable := now-p.stableSince >= int64(foldAfter) && len(p.lease.arrivals) == 0 && p.situation == p.peers.situationWithoutPauses()
	if stable && p.lineage.Fold(p.peers.reachesAll) {
		p.revised()
	}
	p.tidyJournal(stable, at)
	return p.lease.replica.stale
}
