package holder

import "time"

const (
	minWindow = 2 << 10       // minWindow is the smallest regular window in bytes. At 5 Mbit/s they take 3 ms.
	maxWindow = 1 << 20       // maxWindow is half of what package rpc queues for one connection.
	drained   = 256           // drained is a near peer's window while its queue drains. More would be a queue of its own on a narrow link.
	fairStep  = minWindow / 4 // fairStep is added to each result, so that windows that share a link become equal.

	minPeriod = 2 * Beat               // minPeriod is the shortest period of measurements, because changes leave in bursts.
	baseLasts = 500 * time.Millisecond // baseLasts is how long a short base lasts on average without confirmation.
	baseStep  = 5 * time.Millisecond   // baseStep is how far one answer may raise the base beyond doubling it.
	nearBase  = 20 * time.Millisecond  // nearBase is the base below which a peer counts as near.
)

// sendWindow estimates how many bytes may be on their way to a peer: enough to keep the link busy, but so few that
// heartbeats and calls, which wait in the same queues of the network, do not come late.
//
// Each answer is an experiment. If 8 kB took twice the round trip that the window aims at, 4 kB would have been right.
// The window is the best recent result, because a busy CPU makes many answers late, but nothing makes one early.
//
// The ideas are those of the congestion control BBR, which has these names for them:
//
//	min RTT        base, the round trip without a queue
//	ProbeRTT       while baseExpired holds, the window lets the queue drain, and measures the base again
//	delivery rate  a sample's load divided by the time that it took; period.carried comes from the average rate
//	max filter     size takes the best result of this period and the one before
type sendWindow struct {
	// this and before have the results of the current period and of the previous one.
	this, before period
	// periodEnd is when the current period ends, on the steady clock. Periods also end without answers, and the window then
	// shrinks, because the link may have changed.
	periodEnd int64
	// madeLate is true if the last answer was late by more than the base explains. The replica's changes then get no larger
	// window than bulk batches.
	madeLate bool
	// answeredAt is when the last answer arrived, on the steady clock. The measurements of a window without a recent answer are
	// stale, so other flows do not count its queue.
	answeredAt int64

	least time.Duration // least is the shortest round trip ever measured. An answer that is nearly as quick confirms base.
	base  time.Duration // base is the round trip without batches of this window.
	// baseAt is when an answer last confirmed base. It is 0 before the first answer. Once that is too long ago, base is measured
	// again.
	baseAt int64
	// queue is what this window added to the last round trip, or 0 if that is unknown. The windows to other peers subtract it
	// when they measure their base, because they may share the link.
	queue time.Duration
}

// period holds the results from the answers of a few round trips, which determine the size of the [sendWindow].
type period struct {
	best int // best is the largest window, in bytes, that an answer of the period has suggested.
	// carried is how many bytes the link carries before an answer is late, at the average rate of the period. It caps the window
	// to a near peer, whose link may let a burst pass faster.
	carried int
}

// size returns the window in bytes. It is twice as large for the replica's changes as for bulk batches, because a crash loses the
// changes that wait, and jitter makes the measured window too low. That does not apply after an answer has been late.
func (w *sendWindow) size(now int64, p priority) int {
	if w.baseExpired(now) {
		if w.isNear() && w.isInUse(now) {
			return drained
		}
		return minWindow
	}
	w.advance(now)
	size := max(w.this.best, w.before.best)
	if p != bulk && !w.madeLate {
		size *= 2
	}
	if w.isNear() { // A token bucket in the network lets a burst pass as if the link were quick.
		size = min(size, max(w.this.carried, w.before.carried))
	}
	return min(max(size, minWindow), maxWindow)
}

// baseExpired reports whether the base must be measured again, because answers have long been slow. Either the link is full, or
// the peer has become more distant or busy, which no smaller window cures. To distinguish the two, the window lets the queue
// drain, as BBR does. All windows of a node begin to drain at the same time, or each would measure the queue of the others.
func (w *sendWindow) baseExpired(now int64) bool {
	expiry := time.Duration(w.baseAt) + max(baseLasts/2, 8*w.base)
	return time.Duration(now).Truncate(baseLasts) > expiry
}

// isNear reports whether the base is short. A short base must be exact, or a full link would make answers late. With a longer
// base, jitter would be mistaken for a queue.
func (w *sendWindow) isNear() bool { return w.base < nearBase }

func (w *sendWindow) isInUse(now int64) bool { return now-w.answeredAt < w.periodLength() }

func (w *sendWindow) periodLength() int64 { return int64(max(minPeriod, 3*w.base)) }

// advance begins a new period if the current one is over. If a further period has passed too, no earlier result counts.
func (w *sendWindow) advance(now int64) {
	if now < w.periodEnd {
		return
	}
	if now >= w.periodEnd+w.periodLength() {
		w.this = period{}
	}
	w.this, w.before = period{}, w.this
	w.periodEnd = now + w.periodLength()
}

// sample is what one answer to a batch shows about the link.
type sample struct {
	trip time.Duration // trip is the round trip of the batch.
	load int           // load is the number of bytes that were under way when the batch left, including its own.
	took time.Duration // took is how long the link needed for load, counted from the flow's quietSince when the batch left.

	// freed is the number of bytes that no earlier answer has acknowledged. The link's average rate is computed from it.
	freed int
	// othersQueue is the part of trip that the node's other windows may have caused. It does not count towards the round trip
	// without a queue.
	othersQueue time.Duration
}

// measure learns from an answer. It scales the answer's load to the size that would have kept the queue within the allowed delay,
// and at most doubles it. late is the round trip at which heartbeats are late.
func (w *sendWindow) measure(now int64, s sample, late time.Duration) {
	if w.baseExpired(now) && w.isInUse(now) { // A window that drains must not forget its size, so its period goes on.
		w.periodEnd = now + w.periodLength()
		// The sum of a longer period would be mistaken for a quicker link.
		w.this.carried, w.before.carried = 0, max(w.this.carried, w.before.carried)
	}
	w.answeredAt = now
	w.measureBase(now, s)
	w.queue = 0
	if w.isNear() && !w.baseExpired(now) {
		w.queue = s.trip - w.base
	}
	w.madeLate = s.trip >= max(late, 2*w.base)
	// allowed is by how much batches may prolong the round trip.
	allowed := max((late-w.base)/4, w.base/8)
	// A window that neither causes delays nor has collapsed needs no new measurement of the base.
	isHealthy := s.trip < late/2 && s.load > 2*minWindow
	if isHealthy || s.trip <= w.least+allowed {
		w.baseAt = now
	}
	result := int64(s.load)
	switch queue := s.took - w.base; {
	case queue <= allowed/2:
		result *= 2
	case queue <= allowed:
		result = result * int64(allowed) / int64(queue)
	default:
		result = result * int64(w.base+allowed) / int64(s.took)
	}
	w.advance(now)
	w.this.best = max(w.this.best, int(result)+fairStep)
	timely := w.base + late*3/4 // The last batch may exceed the window by a quarter.
	w.this.carried += int(int64(s.freed) * int64(timely) / w.periodLength())
}

// measureBase updates the base. Any shorter round trip lowers it at once, but only an answer after a drain can raise it.
func (w *sendWindow) measureBase(now int64, s sample) {
	if w.baseAt == 0 {
		w.least, w.base, w.baseAt = s.trip, s.trip, now
	}
	w.least = min(w.least, s.trip)
	w.base = min(w.base, s.trip)
	isDrained := s.load <= 2*minWindow && w.baseExpired(now-2*int64(s.trip))
	if !isDrained {
		return
	}
	// Another window may have drained sooner, and filled the link again.
	alone := max(s.trip-s.othersQueue, w.base)
	w.base = min(alone, 2*w.base+baseStep) // It takes several answers to raise the base far.
	if w.base == alone {
		w.baseAt = now
	}
}
