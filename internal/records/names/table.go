package names

import (
	"iter"
	"runtime"
	"sync/atomic"
)

// table maps fingerprints to lists of names, by linear probing. Readers take no lock, and only one goroutine may write
// at a time. The zero table is empty.
//
// A node has a list for each customer of the cluster, so the lists are not separate objects. Each is a range of one array, which
// only grows at its end. A changed list is appended again, and when the array is full, the lists move to a new one.
type table struct {
	current atomic.Pointer[arrays] // current is nil until the first list. Only the writer may use the other fields.
	taken   int                    // taken counts the cells that are not free, including those whose list has become empty.
	end     int                    // end is the index in arrays.names at which the next list is appended.
	lists   int                    // lists counts the lists that are not empty.
	names   int                    // names counts the names in those lists.
}

// arrays is the memory of a table between two rebuilds.
type arrays struct {
	cells      []atomic.Uint64 // cells has values of the type cell. At least one is free, so every search ends.
	signatures []atomic.Uint32 // signatures has the signature of each cell's key.
	names      []Name          // names has all lists, including former ones. Index 0 is unused.
}

// cell packs 24 bits of a fingerprint, and the start and the size of its list. It is 0 while it is free. Once taken, it belongs
// to its fingerprint until the next rebuild: an empty list still starts at a former name, which has the whole fingerprint.
type cell uint64

const (
	tagBits   = 24
	startBits = 24
	sizeBits  = 16

	// maxList is more than a counter can have, even with a period of one second.
	maxList = 1<<sizeBits - 1
)

func newCell(tag uint64, start, size int) cell {
	return cell(tag<<(startBits+sizeBits) | uint64(start)<<sizeBits | uint64(size))
}

func tagOf(fingerprint uint64) uint64 { return fingerprint & (1<<tagBits - 1) }

func (c cell) tag() uint64 { return uint64(c >> (startBits + sizeBits)) }
func (c cell) start() int  { return int(c >> sizeBits & (1<<startBits - 1)) }
func (c cell) size() int   { return int(c & maxList) }

func (a *arrays) list(c cell) []Name {
	end := c.start() + c.size()
	return a.names[c.start():end:end]
}

// home returns where the search for a tag begins.
func (a *arrays) home(tag uint64) int { return int(tag * uint64(len(a.cells)) >> tagBits) }

func (a *arrays) next(at int) int {
	if at+1 == len(a.cells) {
		return 0
	}
	return at + 1
}

// find returns the fingerprint's cell and its index, or else the free cell at which the search has ended.
func (a *arrays) find(fingerprint uint64) (at int, _ cell) {
	tag := tagOf(fingerprint)
	for at = a.home(tag); ; at = a.next(at) {
		c := cell(a.cells[at].Load())
		if c == 0 || c.tag() == tag && a.names[c.start()].Fingerprint() == fingerprint {
			return at, c
		}
	}
}

// get returns the fingerprint's list, which the caller must not change.
func (t *table) get(fingerprint uint64) []Name {
	a := t.current.Load()
	if a == nil {
		return nil
	}
	_, c := a.find(fingerprint)
	return a.list(c)
}

// set replaces the fingerprint's list with a copy of the given one, whose names must have that fingerprint.
func (t *table) set(fingerprint uint64, list []Name) {
	list = list[:min(len(list), maxList)]
	before := len(t.get(fingerprint))
	if before == 0 && len(list) == 0 {
		return
	}
	if t.needsRebuild(len(list)) {
		t.rebuild(len(list))
	}
	a := t.current.Load()
	at, old := a.find(fingerprint)
	if old == 0 {
		t.taken++
	}
	start := old.start()
	if len(list) > 0 {
		start = t.end
		t.end += copy(a.names[start:], list)
		a.signatures[at].Store(signatureOf(list))
	}
	a.cells[at].Store(uint64(newCell(tagOf(fingerprint), start, len(list))))
	t.lists += min(len(list), 1) - min(before, 1)
	t.names += len(list) - before
}

// spare is the least free capacity after a rebuild, both in lists and in names.
const spare = 8

// needsRebuild reports whether a list of that size might not fit, or most of the table is unused.
func (t *table) needsRebuild(size int) bool {
	a := t.current.Load()
	switch {
	case a == nil:
		return true
	case t.end+size > len(a.names):
		return true
	case t.taken >= len(a.cells)*3/4:
		return true
	}
	return t.end > 2*t.names+spare
}

// trim rebuilds the table if it still refers to names of former lists, so that their memory can be freed.
func (t *table) trim() {
	if t.end > 1+t.names {
		t.rebuild(0)
	}
}

// rebuild moves the lists that are not empty to new arrays. Those have capacity for a quarter more, and for one list of the given
// size.
func (t *table) rebuild(size int) {
	cells := (t.lists + t.lists/4 + spare) * 4 / 3
	old, a := t.current.Load(), &arrays{
		cells:      make([]atomic.Uint64, cells),
		signatures: make([]atomic.Uint32, cells),
		names:      make([]Name, t.names+t.names/4+size+spare),
	}
	t.end = 1 // Index 0 stays unused, so that no taken cell is 0.
	for i := 0; old != nil && i < len(old.cells); i++ {
		c := cell(old.cells[i].Load())
		if c.size() == 0 {
			continue
		}
		at := a.home(c.tag())
		for a.cells[at].Load() != 0 {
			at = a.next(at)
		}
		a.cells[at].Store(uint64(newCell(c.tag(), t.end, c.size())))
		a.signatures[at].Store(old.signatures[i].Load())
		t.end += copy(a.names[t.end:], old.list(c))
	}
	t.taken = t.lists
	t.current.Store(a)
}

// matching yields the lists that are not empty, and whose signatures have all bits of the given one. It may miss changes
// that are made meanwhile.
func (t *table) matching(signature uint32) iter.Seq[[]Name] {
	return func(yield func([]Name) bool) {
		a := t.current.Load()
		if a == nil {
			return
		}
		for i := range a.signatures {
			if signature == 0 && i%prefetched == 0 {
				a.prefetch(i)
			}
			if a.signatures[i].Load()&signature != signature {
				continue
			}
			if c := cell(a.cells[i].Load()); c.size() > 0 && !yield(a.list(c)) {
				return
			}
		}
	}
}

const prefetched = 64

// prefetch loads the names of up to 64 cells, from first on, into the CPU cache, so that their cache misses overlap. That saves a
// search among 300,000 names a third of its CPU time, measured by running builds with and without it at the same time.
func (a *arrays) prefetch(first int) {
	var sum byte
	for i := first; i < min(first+prefetched, len(a.cells)); i++ {
		for _, n := range a.list(cell(a.cells[i].Load())) {
			sum += n[0] + n[len(n)-1]
		}
	}
	runtime.KeepAlive(sum) // Otherwise the compiler drops the loads.
}
