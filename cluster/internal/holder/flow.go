package holder

import (
	"slices"
	"sync"
	"time"

	"weir/rpc"
)

// A node may have a thousand partitions to send to one peer. Sent at once, they would fill the link and delay heartbeats and
// calls. So acknowledgements set the pace, as in TCP. The updates, copies and merges of all partitions use one [sendWindow] for
// each peer. A partition that finds the window full waits in line, and makes its batch only when its turn has come.
//
// Some batches are never answered, for example during a merge. But batches to a peer keep their order, so an answer also frees
// the shares of all earlier batches. If no answer comes, a timeout frees them. A batch is not repeated before its share is free.
//
// Grants travel on the connection for calls, and can overtake batches. So they take no share, and their answers free none.

// priority says how a batch waits for the window.
type priority uint8

const (
	current priority = iota // current is for the replica's changes, with the lineage that it needs to store them.
	bulk                    // bulk is for new copies and merges.
	urgent                  // urgent batches never wait, because a call or a change of role waits for them.
)

// currentWeight is how many bytes of current batches leave for each byte of bulk batches, while both kinds wait.
const currentWeight = 3

// flows has a flow for each peer. It is safe for concurrent use.
type flows struct {
	mu   sync.Mutex
	list []*flow
}

// flow paces the batches to one peer. flows.mu protects it, and its times are on the steady clock.
type flow struct {
	to rpc.Node
	// window estimates how many bytes may be under way to the peer without delaying heartbeats and calls.
	window sendWindow

	// sent and freed are the bytes sent so far, and those acknowledged or given up. The difference is under way.
	sent, freed int64
	// quietSince is when an answer last freed bytes, or when a batch left while none was under way, whichever is later.
	quietSince int64
	// timeout is the time after quietSince at which all bytes under way count as lost.
	timeout time.Duration

	// lines has the partitions that wait for the window, by priority: one line for the replica's current changes, and one for
	// bulk batches of new copies and merges. Urgent batches never wait.
	lines      [urgent]line
	bulkCredit int // bulkCredit balances the two lines by currentWeight. Bulk batches come first while it is positive.
}

// share is the part of its flow's window that a batch occupies.
type share struct {
	flow *flow
	end  int64 // end is flow.sent just after the batch left. The share is free once flow.freed reaches it.
	// load is the number of bytes that were under way then, including the batch. The answer's delay shows whether the window may
	// be that large.
	load int
	// since is flow.quietSince when the batch left. The time from then to the answer is how long the link needed for load.
	since int64
}

// of returns the flow to a peer. The caller must hold mu.
func (fs *flows) of(to rpc.Node) *flow {
	for _, f := range fs.list {
		if f.to == to {
			return f
		}
	}
	f := &flow{to: to, timeout: minTimeout}
	fs.list = append(fs.list, f)
	return f
}

// keep forgets the flows to nodes that are not members. The members may have new connections, so keep resets their timeouts.
func (fs *flows) keep(isMember func(rpc.Node) bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.list = slices.DeleteFunc(fs.list, func(f *flow) bool { return !isMember(f.to) })
	for _, f := range fs.list {
		f.timeout = timeoutFor(f.window.base)
	}
}

// timeoutFor returns the time after which a batch counts as lost, given the round trip without a queue.
func timeoutFor(trip time.Duration) time.Duration { return min(max(minTimeout, 2*trip), longestWait) }

// request asks for a share of a window.
type request struct {
	partition uint32
	// priority says whether the batch has current changes for the replica, is a bulk transfer, or is urgent and never waits.
	priority  priority
	continues bool // continues is true if the batch goes on with a transfer, and so belongs at the head of its line.
	isTurn    bool // isTurn is true if the partition need not queue behind others, because it is being ticked.
}

// admit returns how many bytes a batch may carry. If that is 0, the partition is in line now.
func (fs *flows) admit(now int64, to rpc.Node, r request) (bytes int) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.of(to)
	free, size := f.free(now, r.priority), f.window.size(now, bulk)
	if r.priority == urgent {
		return max(size, batchWords*wordBytes)
	}
	line := &f.lines[r.priority]
	if isBehind := f.hasWaiting() && !r.isTurn; isBehind || free <= 0 {
		line.join(r.partition, r.continues)
		return 0
	}
	line.leave(r.partition)
	least := min(size, minWindow/2) // Smaller batches would be mostly overhead.
	return max(free, size/4, least)
}

// send notes that a batch of that many bytes leaves, and returns its share of the window.
func (fs *flows) send(now int64, to rpc.Node, bytes int, p priority) share {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.of(to)
	if f.sent == f.freed {
		f.quietSince = now
	}
	f.sent += int64(bytes)
	switch {
	case p == current && !f.lines[bulk].empty():
		f.bulkCredit += bytes
	case p == bulk && !f.lines[current].empty():
		f.bulkCredit -= currentWeight * bytes
	}
	return share{f, f.sent, int(f.sent - f.freed), f.quietSince}
}

// answer notes that the peer has answered a batch after a round trip. late is the round trip at which heartbeats count as late.
func (fs *flows) answer(now int64, s share, trip, late time.Duration) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := s.flow
	othersQueue := fs.queueBeside(f, now-int64(trip))
	freed := int(max(s.end-f.freed, 0))
	took := time.Duration(now - s.since)
	f.window.measure(now, sample{trip: trip, load: s.load, took: took, freed: freed, othersQueue: othersQueue}, late)
	if freed > 0 { // Otherwise the answer shows nothing about the batches that are under way.
		f.freed = s.end
		f.quietSince = now
	}
	f.timeout = max(timeoutFor(f.window.base), min(2*trip, maxTimeout))
}

// queueBeside returns the longest queuing delay that the other flows have measured since that time. They may use the same link as
// f. The caller must hold mu.
func (fs *flows) queueBeside(f *flow, since int64) (queue time.Duration) {
	for _, other := range fs.list {
		if other != f && other.window.answeredAt > since {
			queue = max(queue, other.window.queue)
		}
	}
	return queue
}

// isUnderWay reports whether a batch may still wait in a queue on the way to its peer.
func (fs *flows) isUnderWay(now int64, s share) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	s.flow.expire(now)
	return s.end > s.flow.freed
}

// isFull reports whether a further batch to the peer would have to wait.
func (fs *flows) isFull(now int64, to rpc.Node) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.of(to).free(now, bulk) <= 0
}

// NextTurn returns a partition that has waited to send a batch, and may do so now. Tick that partition, and call NextTurn again
// until it returns false. Do this after receiving messages, and before other ticks; otherwise replication is slower, and less
// fair.
func (p *Peers) NextTurn(now int64) (partition uint32, ok bool) {
	p.flows.mu.Lock()
	defer p.flows.mu.Unlock()
	for _, f := range p.flows.list {
		if f.hasWaiting() && f.free(now, bulk) > 0 {
			return f.nextLine().next(), true
		}
	}
	return 0, false
}

// free returns the unused bytes of the window, which may be negative. Current batches have a larger window than bulk batches.
// While current batches wait, bulk batches use that window too, or they would never get their turns.
func (f *flow) free(now int64, p priority) int {
	f.expire(now)
	if !f.lines[current].empty() {
		p = current
	}
	return f.window.size(now, p) - int(f.sent-f.freed)
}

// expire counts all batches under way as lost if the peer has answered none for the timeout, and backs the timeout off.
func (f *flow) expire(now int64) {
	if f.sent == f.freed || now-f.quietSince < int64(f.timeout) {
		return
	}
	f.freed = f.sent
	f.timeout = max(f.timeout, min(2*f.timeout, maxTimeout))
}

func (f *flow) hasWaiting() bool { return !f.lines[current].empty() || !f.lines[bulk].empty() }

// nextLine returns the line whose turn it is. At least one line must have a waiting partition.
func (f *flow) nextLine() *line {
	bulkIsDue := f.bulkCredit > 0 && !f.lines[bulk].empty()
	if bulkIsDue || f.lines[current].empty() {
		return &f.lines[bulk]
	}
	return &f.lines[current]
}

// line is a queue in which each partition waits at most once.
type line struct {
	order   []uint32        // order has the waiting partitions, with the next one first.
	waiting map[uint32]bool // waiting has the same partitions as a set.
}

func (l *line) empty() bool { return len(l.order) == 0 }

func (l *line) join(partition uint32, atHead bool) {
	if l.waiting[partition] {
		return
	}
	if l.waiting == nil {
		l.waiting = make(map[uint32]bool)
	}
	l.waiting[partition] = true
	if atHead {
		l.order = slices.Insert(l.order, 0, partition)
	} else {
		l.order = append(l.order, partition)
	}
}

func (l *line) leave(partition uint32) {
	if l.waiting[partition] {
		delete(l.waiting, partition)
		i := slices.Index(l.order, partition)
		l.order = slices.Delete(l.order, i, i+1)
	}
}

func (l *line) next() uint32 {
	partition := l.order[0]
	l.leave(partition)
	return partition
}
