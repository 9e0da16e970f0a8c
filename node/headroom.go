package node

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/faults"
	"weir/ring"
	"weir/shard"
)

// returnsWithin is how long a member that has left counts as missing. After that it counts as removed.
const returnsWithin = 10 * time.Minute

// absenceTracker notices missing members. A view alone does not show them, because it no longer lists the members that have left.
type absenceTracker struct {
	mu         sync.Mutex // mu protects boots and completeAt.
	boots      []uint64   // boots has the Boot of each member that was active when misses last found no member missing.
	completeAt time.Time  // completeAt is when boots was last set, by Config.Now.

	departed atomic.Bool // departed is true if a member in boots has left or restarted since the last review.
}

// review reports whether a member is missing, or has left or restarted since the previous call.
func (a *absenceTracker) review(view *ring.View, now time.Time) (missing bool) {
	missing = a.misses(view, now)
	return a.departed.Swap(false) || missing
}

// misses reports whether a member is missing now: one has failed or is leaving, or fewer members are active than before. After
// returnsWithin, it accepts the smaller cluster as complete.
func (a *absenceTracker) misses(view *ring.View, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	var boots []uint64
	for _, m := range view.Members() {
		switch m.State {
		case ring.Active:
			boots = append(boots, m.Boot)
		case ring.Failed, ring.Leaving:
			return true
		}
	}
	if slices.ContainsFunc(a.boots, func(boot uint64) bool { return !slices.Contains(boots, boot) }) {
		a.departed.Store(true)
	}
	if len(boots) >= len(a.boots) || now.Sub(a.completeAt) >= returnsWithin {
		a.boots = boots
		a.completeAt = now
	}
	return len(boots) < len(a.boots)
}

// forecast caches the result of growthWithoutOne, which places all partitions once for each member.
type forecast struct {
	digest uint64 // digest identifies the view for which growth was computed.
	growth float64
}

// checkHeadroom reports a fault if the stop of another member would bring this node near a bound of its capacity. While
// partitions move, the node's counts do not reflect the partitions assigned to it, so the fault stays as it is.
func (n *Node) checkHeadroom(view *ring.View) {
	if !n.cluster.Settled(view) {
		return
	}
	if n.forecast.digest != view.Digest() {
		n.forecast = forecast{view.Digest(), growthWithoutOne(view, n.self.Name, n.cluster.Replicas())}
	}
	text := ""
	if n.forecast.growth > 1 && nearsBound(n.cluster.Room(), n.forecast.growth) {
		text = "would be full or nearly full without one of the other nodes. " +
			"While one is down, new keys may get only an estimate, new customers may go unbilled, " +
			"and many of them would displace counts that were used only once. " +
			"Look for a flood of invented keys. If there is none, first add a node, unless there is a primary; " +
			"then add memory or raise --max-buckets"
	}
	n.setFault(faults.NoHeadroom, text)
}

// growthWithoutOne returns the greatest factor by which the stop of one member would multiply the named member's partitions,
// replicas included. It returns 1 for a member without partitions, which has no counts to extrapolate from.
func growthWithoutOne(view *ring.View, name string, replicas int) float64 {
	partitionsIn := func(v *ring.View) int { return v.Owned(name) + replicas*v.ReplicasAt(name) }
	most := partitionsIn(view)
	if most == 0 {
		return 1
	}
	for _, m := range view.Members() {
		most = max(most, partitionsIn(view.Without([]string{m.Name})))
	}
	return float64(most) / float64(partitionsIn(view))
}

// nearsBound reports whether the node's counts, multiplied by growth, would reach nine tenths of a bound at which the node is
// crowded or turns new counts away. It assumes long windows, whose bounds are the lowest. [shard.Room] defines the bounds.
func nearsBound(room *shard.Room, growth float64) bool {
	nears := func(counts int64, sixteenths float64) bool {
		return room.Capacity() > 0 && float64(counts)*growth >= 0.9*float64(room.Capacity())*sixteenths/16
	}
	if nears(room.Counters(), 2) && nears(room.Held(), 13) {
		return true
	}
	return nears(room.Held(), 14) || nears(room.Counters(), 8) || nears(room.Invented()-room.Counters(), 7)
}
