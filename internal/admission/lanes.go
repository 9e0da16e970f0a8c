package admission

import (
	"cmp"
	"slices"
	"time"
)

const (
	quantum = 16 // units that a lane gets in each round

	// skipFor is how long a lane skips its oldest calls after a caller has left.
	skipFor = 100 * time.Millisecond
	// askEvery limits the system calls that find a caller still waiting.
	askEvery = 5 * time.Millisecond
)

// waiter is a call in the queue.
type waiter struct {
	Call
	units    int           // units is the work of the call, as [Queue.units] measures it.
	since    time.Time     // since is when the call joined the queue.
	settled  chan struct{} // settled is closed when the call starts, or is turned away.
	admitted bool          // admitted says that the call has started. It is valid once settled is closed.
}

func (w *waiter) size() int { return max(w.Bytes, minBytes) }

func (w *waiter) settle(admitted bool) {
	w.admitted = admitted
	close(w.settled)
}

// sender is the key of a lane. The long bodies of a host have a lane of their own, so that they do not hold up its other calls.
type sender struct {
	host string
	long bool // long says that the bodies have more than minBytes.
}

// A lane is the part of the queue that holds the waiting calls of one sender. It exists only while a call waits in it. Queue.mu protects
// it.
type lane struct {
	sender
	waiting []*waiter // waiting has the calls, the oldest first. It is never empty.
	bytes   int       // bytes is the sum of the sizes of these calls.
	credit  int       // credit is the units that the lane may still start in this round. A long call can make it negative.

	wantedAt  time.Time     // wantedAt is when the oldest call was last found to have a caller.
	leftAt    time.Time     // leftAt is when a caller was last found to have left. It is zero if none has.
	leftAfter time.Duration // leftAfter is how long that caller's call had waited. It estimates the callers' timeout.
}

// choose returns the index of the call to start, usually the oldest.
//
// If the queue is longer than the callers' timeout, the oldest call that is still wanted is about to time out. In
// strict order, every call would be counted and then answered too late. So while callers leave, the lane starts calls
// that have a third of their time left. Calls without a caller go first, because their takes cost nothing.
func (l *lane) choose(now time.Time) int {
	if now.Sub(l.wantedAt) >= askEvery {
		if oldest := l.waiting[0]; oldest.Abandoned(now.Sub(oldest.since)) {
			l.leftAt, l.leftAfter = now, now.Sub(oldest.since)
			return 0
		}
		l.wantedAt = now
	}
	if now.Sub(l.leftAt) >= skipFor {
		return 0
	}
	earliest := now.Add(-l.leftAfter * 2 / 3)
	i, _ := slices.BinarySearchFunc(l.waiting, earliest, func(w *waiter, t time.Time) int { return w.since.Compare(t) })
	return min(i, len(l.waiting)-1)
}

// lanes gives all senders equal shares of the work, by deficit round robin.
type lanes struct {
	bySender     map[sender]*lane
	round        []*lane // round has all lanes in the order of their turns. The first has its turn now.
	calls, bytes int     // calls and bytes are the number and the total size of the calls in all lanes.
}

func (ls *lanes) add(w *waiter) {
	from := sender{w.Host, w.Bytes > minBytes}
	l := ls.bySender[from]
	if l == nil {
		if ls.bySender == nil {
			ls.bySender = make(map[sender]*lane)
		}
		l = &lane{sender: from, credit: quantum}
		ls.bySender[from] = l
		ls.round = append(ls.round, l)
	}
	l.waiting = append(l.waiting, w)
	l.bytes += w.size()
	ls.bytes += w.size()
	ls.calls++
}

// next removes and returns the call whose turn it is. At least one call must be waiting.
func (ls *lanes) next(now time.Time) *waiter {
	for ls.round[0].credit <= 0 {
		ls.round[0].credit += quantum
		ls.round = append(ls.round[1:], ls.round[0])
	}
	l := ls.round[0]
	w := ls.remove(l, l.choose(now))
	l.credit -= w.units
	return w
}

// removeHeaviest removes the newest call of the lane with the most bytes. Its caller has the most time left to ask
// another node.
func (ls *lanes) removeHeaviest() *waiter {
	l := slices.MaxFunc(ls.round, func(a, b *lane) int { return cmp.Compare(a.bytes, b.bytes) })
	return ls.remove(l, len(l.waiting)-1)
}

func (ls *lanes) remove(l *lane, i int) *waiter {
	w := l.waiting[i]
	l.waiting = without(l.waiting, i)
	l.bytes -= w.size()
	ls.bytes -= w.size()
	ls.calls--
	if len(l.waiting) == 0 {
		delete(ls.bySender, l.sender)
		ls.round = without(ls.round, slices.Index(ls.round, l))
	}
	return w
}

// without removes an element. For the first one it moves no others.
func without[T any](list []*T, i int) []*T {
	if i > 0 {
		return slices.Delete(list, i, i+1)
	}
	list[0] = nil
	return list[1:]
}

func (ls *lanes) longestWait(now time.Time) (longest time.Duration) {
	for _, l := range ls.round {
		longest = max(longest, now.Sub(l.waiting[0].since))
	}
	return longest
}
