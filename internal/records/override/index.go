package override

import (
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// Index holds overrides by subject. Readers take no lock and allocate nothing. The zero Index is empty,
// and so is a nil *Index for readers. It is safe for concurrent use.
//
// The index keeps the strings of each record, and about 100 bytes besides.
type Index struct {
	// params has the sorted names of the params that have subjects, for readers without the lock. It is nil until the first override.
	params atomic.Pointer[[]string]
	count  atomic.Int64                  // count is the number of overrides, including those that have ended.
	shards [shards]atomic.Pointer[table] // shards divides the subjects by hash, so that growth copies only a small part.

	writing  sync.Mutex     // writing is held during a change, and protects the fields below.
	subjects map[string]int // subjects counts the subjects of each param that has any.
	order    order
}

const (
	shardBits = 8
	shards    = 1 << shardBits
)

var seed = maphash.MakeSeed()

// hash returns the subject's hash, whose highest bits choose the shard. It is never 0, which means an unused cell.
func (s Subject) hash() uint64 { return max(1, maphash.Comparable(seed, s)) }

// Terms returns the merge of the subject's overrides that are in force at an instant in Unix nanoseconds,
// or nil if there are none.
func (x *Index) Terms(s Subject, now int64) *Terms {
	if len(x.Params()) == 0 {
		return nil
	}
	hash := s.hash()
	_, t := x.shards[hash>>(64-shardBits)].Load().find(hash, s)
	return t.inForce(now)
}

// Params returns the sorted names of the params that have overrides, with "" for accounts. Overrides that
// have ended count until they are deleted. The caller must not change the result.
func (x *Index) Params() []string {
	if x != nil {
		if params := x.params.Load(); params != nil {
			return *params
		}
	}
	return nil
}

// Has reports whether [Index.Params] contains the name.
func (x *Index) Has(param string) bool { return slices.Contains(x.Params(), param) }

// Len returns the number of overrides, including those that have ended.
func (x *Index) Len() int {
	if x == nil {
		return 0
	}
	return int(x.count.Load())
}

// Set adds or replaces the override of a record. If the record is invalid, Set returns an error and deletes the earlier override
// with that key. So the index does not depend on which earlier records a node has seen.
func (x *Index) Set(key, value string) error {
	t, err := newTerms(key, value)
	x.replace(key, t)
	return err
}

// Delete deletes the override with the key, if there is one.
func (x *Index) Delete(key string) { x.replace(key, nil) }

// replace stores t as the override with the key. If t is nil, it deletes that override.
func (x *Index) replace(key string, t *Terms) {
	s, _, ok := ParseKey(key)
	if !ok {
		return
	}
	x.writing.Lock()
	defer x.writing.Unlock()
	hash := s.hash()
	shard := &x.shards[hash>>(64-shardBits)]
	at, before := shard.Load().find(hash, s)
	after := before.without(key)
	if t != nil {
		after = after.with(t)
	}
	switch {
	case at != nil:
		if at.terms.Store(after); after == nil {
			x.countSubject(s.Param, -1)
		}
	case after != nil:
		shard.Store(shard.Load().add(hash, after))
		x.countSubject(s.Param, +1)
		x.order.add(after)
	}
	for range before.each {
		x.count.Add(-1)
	}
	for range after.each {
		x.count.Add(+1)
	}
}

func (x *Index) countSubject(param string, change int) {
	if x.subjects == nil {
		x.subjects = make(map[string]int)
	}
	known := len(x.subjects)
	if x.subjects[param] += change; x.subjects[param] == 0 {
		delete(x.subjects, param)
	}
	if len(x.subjects) != known {
		params := slices.Sorted(maps.Keys(x.subjects))
		x.params.Store(&params)
	}
}

// table is a hash table with linear probing, for one writer and any number of readers.
type table struct {
	cells []cell // cells has a length that is a power of two, and at most three quarters of them are used.
	used  int    // used counts the cells with a hash, including the cells of deleted subjects.
}

// cell holds the overrides of one subject. It keeps its hash when the subject is deleted, so that searches continue past it.
type cell struct {
	hash  atomic.Uint64
	terms atomic.Pointer[Terms]
}

// find returns the cell and the overrides of a subject, or nil for both.
func (tb *table) find(hash uint64, s Subject) (*cell, *Terms) {
	if tb == nil {
		return nil, nil
	}
	for i := hash; ; i++ {
		at := &tb.cells[i&uint64(len(tb.cells)-1)]
		switch at.hash.Load() {
		case 0:
			return nil, nil
		case hash:
			if t := at.terms.Load(); t != nil && t.isAbout(s) {
				return at, t
			}
		}
	}
}

// add adds a subject that the table lacks. It returns the table, or a new one if that was full.
func (tb *table) add(hash uint64, t *Terms) *table {
	if tb == nil {
		tb = &table{cells: make([]cell, 4)}
	} else if tb.used >= len(tb.cells)/4*3 {
		tb = tb.rebuild()
	}
	for i := hash; ; i++ {
		if at := &tb.cells[i&uint64(len(tb.cells)-1)]; at.hash.Load() == 0 {
			at.terms.Store(t)
			at.hash.Store(hash)
			tb.used++
			return tb
		}
	}
}

// rebuild returns a table that is at most half full, without the cells of deleted subjects.
func (tb *table) rebuild() *table {
	size, live := 4, 0
	for i := range tb.cells {
		if tb.cells[i].terms.Load() != nil {
			live++
		}
	}
	for size < 2*live {
		size *= 2
	}
	next := &table{cells: make([]cell, size)}
	for i := range tb.cells {
		if t := tb.cells[i].terms.Load(); t != nil {
			next.add(tb.cells[i].hash.Load(), t)
		}
	}
	return next
}
