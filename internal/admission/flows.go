package admission

import (
	"cmp"
	"slices"
	"time"
)

const (
	quantum = 16 // units of work that a flow may start in each round

	// skipFor is how long a flow skips its oldest calls after a caller has left.
	skipFor = 100 * time.Millisecond
	// askEvery is the pause before a flow tests again whether its oldest call still has a caller. Each test is a system call.
	askEvery = 5 * time.Millisecond
)

// waiter is a call in the queue.
type waiter struct {
	Call
	units    int           // units is the work of the call, as [Queue.units] measures it.
	since    time.Time     // since is when the call joined the queue.
	settled  chan struct{} // settled is closed when the call starts, or is turned away.
	admitted bool          // admitted is true if the call has started. It is valid once settled is closed.
}

func (w *waiter) size() int { return max(w.Bytes, minBytes) }

func (w *waiter) settle(admitted bool) {
	w.admitted = admitted
	close(w.settled)
}

// sender is the key of a flow. The long bodies of a host have their own flow, so that they do not delay the host's other calls.
type sender struct {
	host string
	long bool // long is true for bodies of more than minBytes.
}

// A flow holds the waiting calls of one sender, as in fair queueing. It exists only while it has a call. Queue.mu protects it.
type flow struct {
	sender
	waiting []*waiter // waiting has the calls, the oldest first. It is never empty.
	bytes   int       // bytes is the sum of the sizes of these calls.
	credit  int       // credit is the number of units that the flow may still start in this round. A long call can make it negative.

	wantedAt  time.Time     // wantedAt is when the oldest call was last found to have a caller.
	leftAt    time.Time     // leftAt is when a caller was last found to have left. It is zero if none has.
	leftAfter time.Duration // leftAfter is how long that caller's call had waited. It approximates the callers' timeout.
}

// choose returns the index of the call to start, usually the oldest.
//
// If the wait exceeds the callers' timeout, the oldest call that still has a caller is about to time out. In strict order, every
// call would be counted and then answered too late. So while callers are leaving, the flow starts calls that have a third of
// their time left. An oldest call without a caller goes first, because its takes are dropped and cost nothing.
func (f *flow) choose(now time.Time) int {
	if now.Sub(f.wantedAt) >= askEvery {
		if oldest := f.waiting[0]; oldest.Abandoned(now.Sub(oldest.since)) {
			f.leftAt, f.leftAfter = now, now.Sub(oldest.since)
			return 0
		}
		f.wantedAt = now
	}
	if now.Sub(f.leftAt) >= skipFor {
		return 0
	}
	earliest := now.Add(-f.leftAfter * 2 / 3)
	i, _ := slices.BinarySearchFunc(f.waiting, earliest, func(w *waiter, t time.Time) int { return w.since.Compare(t) })
	return min(i, len(f.waiting)-1)
}

// flows gives all senders equal shares of the work, by deficit round robin. Queue.mu protects it.
type flows struct {
	bySender     map[sender]*flow
	round        []*flow // round has all flows in the order of their turns. The first has its turn now.
	calls, bytes int     // calls and bytes are the number and the total size of the calls in all flows.
}

func (fs *flows) add(w *waiter) {
	from := sender{w.Host, w.Bytes > minBytes}
	f := fs.bySender[from]
	if f == nil {
		if fs.bySender == nil {
			fs.bySender = make(map[sender]*flow)
		}
		f = &flow{sender: from, credit: quantum}
		fs.bySender[from] = f
		fs.round = append(fs.round, f)
	}
	f.waiting = append(f.waiting, w)
	f.bytes += w.size()
	fs.bytes += w.size()
	fs.calls++
}

// next removes and returns the call whose turn it is. At least one call must be waiting.
func (fs *flows) next(now time.Time) *waiter {
	for fs.round[0].credit <= 0 {
		fs.round[0].credit += quantum
		fs.round = append(fs.round[1:], fs.round[0])
	}
	f := fs.round[0]
	w := fs.remove(f, f.choose(now))
	f.credit -= w.units
	return w
}

// removeHeaviest removes and returns the newest call of the flow with the most bytes. That call's caller has the most time left
// to ask another node.
func (fs *flows) removeHeaviest() *waiter {
	f := slices.MaxFunc(fs.round, func(a, b *flow) int { return cmp.Compare(a.bytes, b.bytes) })
	return fs.remove(f, len(f.waiting)-1)
}

func (fs *flows) remove(f *flow, i int) *waiter {
	w := f.waiting[i]
	f.waiting = without(f.waiting, i)
	f.bytes -= w.size()
	fs.bytes -= w.size()
	fs.calls--
	if len(f.waiting) == 0 {
		delete(fs.bySender, f.sender)
		fs.round = without(fs.round, slices.Index(fs.round, f))
	}
	return w
}

// without removes the element at i. Removing the first element copies nothing.
func without[T any](list []*T, i int) []*T {
	if i > 0 {
		return slices.Delete(list, i, i+1)
	}
	list[0] = nil
	return list[1:]
}

func (fs *flows) longestWait(now time.Time) (longest time.Duration) {
	for _, f := range fs.round {
		longest = max(longest, now.Sub(f.waiting[0].since))
	}
	return longest
}
