package holder

import (
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"weir/internal/storage/roster"
	"weir/rpc"
)

// absence is what a node knows about members that have gone missing with their copies. A partition without any copy may be new,
// or may have lost its counts, and only this knowledge distinguishes the two.
//
// A break is the loss of a member that may have held partitions, by a failure or the end of a leave. Detector.mu protects an
// absence. Its times are on the steady clock.
type absence struct {
	// broken is true once this node has seen a break, learned of one, or resumed from its disk. A partition without any copy then
	// counts as lost, not as new.
	broken   bool
	brokenAt int64 // brokenAt is the time of the latest break. It is valid only if broken is true. A loss of counts dates from it.
	// ended is true once a member's run has vanished from the view, and after Resume or the restore of a backup. Until then no
	// count can have vanished, so a loss can be dismissed once all members answer again.
	ended bool
	// deserted is true if a member has left in good order, and no other member has been active since. That member may have taken
	// counts along, so answers about lost counts stay degraded.
	deserted bool

	// awaited has the IDs of members from before this node's start that it has not seen active since. They count as missing,
	// because their disks may have counts.
	awaited []uint32
	// awaitUntil is when this node stops waiting for the awaited members.
	awaitUntil int64
	// copiesDueUntil is the time until which the copies of a recently missing member may still arrive. Until then missesMembers
	// is true, so holders keep logging their changes for the merge.
	copiesDueUntil int64
	// returnedAt is when an awaited or inactive member last became active, or 0 if none has. For mergeTime from then, its copies
	// may still arrive, so answers about lost counts stay degraded.
	returnedAt int64

	// lasting returns how long counts may last from now on. It is nil unless SetCountsLast has set it. A loss of counts expires
	// no sooner.
	lasting func() time.Duration
	// countEnd is when the counts of other nodes will have expired, according to their answers to surveys. A loss of counts
	// expires no sooner.
	countEnd int64
}

// SetCountsLast sets the function that returns how long counts may last from now on. A loss of counts is forgotten after that
// time, which is at least a minute.
func (d *Detector) SetCountsLast(f func() time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.absence.lasting = f
}

// countsLast returns how long the cluster's present counts may last, by this node's function and by the answers to its surveys.
func (d *Detector) countsLast(now int64) time.Duration {
	d.mu.Lock()
	a := d.absence
	d.mu.Unlock()
	last := max(time.Duration(a.countEnd-now), time.Minute)
	if a.lasting != nil {
		last = max(last, a.lasting())
	}
	return last
}

// Resume notes that this node has run before, and last wrote its disk some time ago. memberIDs is the result of
// [Detector.MemberIDs] on that disk, or nil if the disk could not be loaded. The detector then awaits those members.
func (d *Detector) Resume(now int64, memberIDs []uint32, ago time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.absence.noteBreak(now - int64(ago))
	d.absence.ended = true
	d.absence.awaited = slices.DeleteFunc(slices.Clone(memberIDs), func(m uint32) bool { return m == memberID(d.self) })
	d.absence.awaitUntil = now + int64(forgetAfter)
	d.setMissing(now, d.absence.awaitedAt(now))
}

// ForgetAwaited stops awaiting a member from before this node's start, and reports whether that member was awaited.
func (d *Detector) ForgetAwaited(now int64, name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.Index(d.absence.awaitedAt(now), roster.ID(name))
	if i < 0 {
		return false
	}
	d.absence.awaited = slices.Delete(d.absence.awaited, i, i+1)
	return true
}

// DismissAwaited stops awaiting all members from before this node's start.
func (d *Detector) DismissAwaited(now int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.absence.awaited = nil
}

// awaitedAt returns a copy of the awaited members, as long as they may still be starting.
func (a *absence) awaitedAt(now int64) []uint32 {
	if now >= a.awaitUntil {
		return nil
	}
	return slices.Clone(a.awaited)
}

// missingMembers returns the IDs of the members that were failed, silent, slow or awaited at the last beat. Each may have counts
// that this node lacks.
func (d *Detector) missingMembers() []uint32 {
	if missing := d.missing.Load(); missing != nil {
		return *missing
	}
	return nil
}

// missesMembers reports whether members are missing, or have returned so recently that their copies may still be on their way.
func (d *Detector) missesMembers() bool { return d.missing.Load() != nil }

// setMissing publishes the missing members. missesMembers stays true for mergeTime after the last one is back. The caller must hold mu.
func (d *Detector) setMissing(now int64, members []uint32) {
	if len(members) > 0 {
		d.absence.copiesDueUntil = now + int64(mergeTime)
	}
	if now >= d.absence.copiesDueUntil {
		d.missing.Store(nil)
		return
	}
	d.missing.Store(new(members))
}

// expectCopies makes missesMembers true for mergeTime after a pause of this node, because other members may have counted without
// it meanwhile. The caller must hold mu.
func (d *Detector) expectCopies(now int64) {
	if len(d.members) > 0 {
		d.absence.copiesDueUntil = now + int64(mergeTime)
		d.setMissing(now, d.missingMembers())
	}
}

// learnBreak notes a break that this node has not seen itself, and when the counts that it may have lost will have expired.
func (d *Detector) learnBreak(brokenAt, countEnd int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.absence.noteBreak(brokenAt)
	d.absence.countEnd = max(d.absence.countEnd, countEnd)
}

func (a *absence) noteBreak(at int64) {
	if !a.broken || at > a.brokenAt {
		a.broken, a.brokenAt = true, at
	}
}

// compare notes which members have gone or arrived between two views. The end of a leave counts as a break, like a failure,
// because the handover may have been cut short. The start of a leave does not: the member still answers surveys, so no partition
// is opened without its counts.
func (a *absence) compare(now int64, before, after []Member) {
	for _, old := range before {
		i := slices.IndexFunc(after, func(m Member) bool { return m.Node == old.Node })
		if i < 0 {
			a.ended = true
			a.deserted = old.State != Failed
		}
		stays := i >= 0 && after[i].State != Failed
		if old.mayHold() && !stays {
			a.noteBreak(now)
		}
	}
	for _, m := range after {
		if m.State == Active {
			a.deserted = false
		}
		inactive := func(old Member) bool { return old.Name == m.Name && old.State != Active }
		if m.State == Active && (slices.ContainsFunc(before, inactive) || slices.Contains(a.awaited, memberID(m.Node))) {
			a.returnedAt = now
			a.awaited = slices.DeleteFunc(a.awaited, func(hash uint32) bool { return hash == memberID(m.Node) })
		}
	}
}

// noteRestore notes that a backup was restored. Partitions may now carry the losses of another cluster, so intact must be false.
func (d *Detector) noteRestore() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.absence.ended = true
}

// intact reports whether no count can have vanished: every run that any member has known is still in the cluster, and has had
// time to offer its copies. A member that seemed dead has then only stalled.
func (d *Detector) intact(now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.absence.ended || d.missesMembers() {
		return false
	}
	return !slices.ContainsFunc(d.members, func(m Member) bool {
		return m.State != Active || d.contact(m.Node, now).pongFlags&flagIntact == 0
	})
}

// lastBreak returns the time of the latest break. ok is false if this node knows of none.
func (d *Detector) lastBreak() (at int64, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.absence.brokenAt, d.absence.broken
}

// mergeTime is how long the copies of a member that is back may take to arrive.
const mergeTime = 10 * time.Second

// awaitsCopies reports whether a member has returned within mergeTime, or all other members have left. If this node hung while
// they left, they have taken their counts along.
func (d *Detector) awaitsCopies(now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	isJustBack := d.absence.returnedAt != 0 && now-d.absence.returnedAt < int64(mergeTime)
	return isJustBack || d.absence.deserted
}

// HasBroken reports whether the cluster has lost a member, as far as this node knows.
func (d *Detector) HasBroken() bool {
	_, ok := d.lastBreak()
	return ok
}

// AwaitsMembers reports whether members from before this node's start may still be starting.
func (d *Detector) AwaitsMembers(now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.absence.awaited) > 0 && now < d.absence.awaitUntil
}

// MemberIDs returns the sorted IDs of all members, including this node, failed members and awaited members.
func (d *Detector) MemberIDs(now int64) []uint32 {
	d.mu.Lock()
	defer d.mu.Unlock()
	memberIDs := []uint32{memberID(d.self)}
	if now < d.absence.awaitUntil {
		memberIDs = append(memberIDs, d.absence.awaited...)
	}
	for _, m := range d.members {
		memberIDs = append(memberIDs, memberID(m.Node))
	}
	slices.Sort(memberIDs)
	return slices.Compact(memberIDs)
}

// reachesAll reports whether all the given members are active and answer heartbeats.
func (d *Detector) reachesAll(memberIDs []uint32) bool {
	reached := []uint32{memberID(d.self)}
	for _, n := range d.reach.Load().with {
		reached = append(reached, memberID(n))
	}
	return !slices.ContainsFunc(memberIDs, func(m uint32) bool { return !slices.Contains(reached, m) })
}

// isOnlySelf reports whether the list has this node and no other.
func (d *Detector) isOnlySelf(memberIDs []uint32) bool {
	return len(memberIDs) == 1 && memberIDs[0] == memberID(d.self)
}

func memberID(n rpc.Node) uint32 { return roster.ID(n.Name) }

// hash stands in for a random number, so that simulations can be repeated.
func hash(values ...any) uint32 {
	h := fnv.New32a()
	fmt.Fprintln(h, values...)
	return h.Sum32()
}
