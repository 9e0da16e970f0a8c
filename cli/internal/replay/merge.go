package replay

import (
	"container/heap"
	"io"
	"slices"
	"time"
)

// maxQueued bounds the bytes of the entries that wait for earlier ones.
const maxQueued = 64 << 20

// merge calls emit with the entries of all sources in the order of their times. An entry waits until every source is past it by
// more than reorder. merge counts and drops entries that come too late for their place: at any later time they would form bursts
// that never happened.
func merge(sources []*source, reorder time.Duration, emit func(*entry)) (late int64, err error) {
	var q queue
	var now, serial int64
	for open := slices.Clone(sources); len(open) > 0; { // open stays sorted by position.
		switch e, err := open[0].next(); {
		case err == io.EOF:
			open = open[1:]
		case err != nil:
			return 0, err
		case e.at < now:
			late++
		default:
			e.serial, serial = serial, serial+1
			q.push(e)
		}
		for i := 1; i < len(open) && open[i].position < open[i-1].position; i++ {
			open[i], open[i-1] = open[i-1], open[i]
		}
		for q.size > 0 && (len(open) == 0 || q.size > maxQueued || open[0].position-q.first().at > int64(reorder)) {
			e := q.pop()
			now = e.at
			emit(e)
		}
	}
	return late, nil
}

// queue is a priority queue. Most entries arrive in order and bypass the heap.
type queue struct {
	ordered []*entry
	others  entryHeap // others has the entries that are earlier than the last of ordered.
	size    int       // size is the bytes of all entries in the queue.
}

func (q *queue) push(e *entry) {
	q.size += int(e.size)
	if n := len(q.ordered); n > 0 && e.before(q.ordered[n-1]) {
		heap.Push(&q.others, e)
	} else {
		q.ordered = append(q.ordered, e)
	}
}

func (q *queue) first() *entry {
	if len(q.others) > 0 && q.others[0].before(q.ordered[0]) {
		return q.others[0]
	}
	return q.ordered[0]
}

func (q *queue) pop() *entry {
	e := q.first()
	if q.size -= int(e.size); e == q.ordered[0] {
		q.ordered[0], q.ordered = nil, q.ordered[1:]
	} else {
		heap.Pop(&q.others)
	}
	return e
}

func (e *entry) before(other *entry) bool {
	return e.at < other.at || e.at == other.at && e.serial < other.serial
}

type entryHeap []*entry

func (h entryHeap) Len() int           { return len(h) }
func (h entryHeap) Less(i, j int) bool { return h[i].before(h[j]) }
func (h entryHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *entryHeap) Push(e any)        { *h = append(*h, e.(*entry)) }

func (h *entryHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return e
}
