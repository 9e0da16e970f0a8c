package records

import (
	"iter"
	"sync"
	"time"
)

// Set holds the records that one node knows. Use [New] to make one. It is safe for concurrent use.
type Set struct {
	now     func() time.Time // now is the wall clock.
	hashKey uint64           // hashKey keys the hashes of keys and entries. It is the same on all nodes.
	bound   Size             // bound is the size beyond which a table refuses writes. Bound multiplies its Records for the names.
	memory  Memory

	// writing is held during a change and the callbacks that report it. It protects the fields from here to mu. A goroutine that
	// holds it may also read the fields below mu without mu.
	writing  sync.Mutex
	watchers [tables][]func([]Record)
	journal  func([]Entry) // journal receives the entries that the set accepts. It is nil until Journal is called.
	refused  func(Record)  // refused receives each record that Offer refuses.
	batch    []Record      // batch is the buffer for calls of watchers. It is empty between them.
	// swept is the instant of the last sweep, in Unix microseconds. For sizes and watchers, an entry is a record or a marker as
	// of this instant.
	swept  int64
	due    int64           // due is the instant before which no leaf needs a sweep, in Unix microseconds.
	arenas [branches]arena // arenas has the memory of each branch's names.

	// mu protects the fields below. It is held only for one record or leaf, so that an import delays no reader.
	mu      sync.RWMutex
	leaves  [branches]*[leavesPerBranch]leaf // leaves has the leaves of each branch. A branch is nil until its first record.
	digests [branches]uint64                 // digests has the digest of each branch.
	sizes   [tables]Size
	newest  int64 // newest is the latest Change.At that the set has ever had, or 0.
}

// New returns an empty set. now is the wall clock. All nodes need the same hashKey. As long as callers do not know it, they
// cannot invent keys that all fall into one leaf.
func New(now func() time.Time, hashKey uint64) *Set {
	return &Set{now: now, hashKey: hashKey, refused: func(Record) {}, bound: Size{Records: MaxRecords, Bytes: MaxBytes}, due: never}
}

// Get returns the record of a key, unless it is removed or has expired. It allocates nothing.
func (s *Set) Get(t Table, key string) (Record, bool) {
	s.mu.RLock()
	e := s.find(t, key).entry
	s.mu.RUnlock()
	if e == "" || !e.inForce(s.now().UnixMicro()) {
		return Record{}, false
	}
	return e.record(), true
}

// All returns the records of a table that are neither removed nor expired, in no useful order. The loop holds
// no lock. It sees each key at most once, and may miss changes that happen meanwhile.
func (s *Set) All(t Table) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		now := s.now().UnixMicro()
		for e := range s.entriesIn(t) {
			if e.inForce(now) && !yield(e.record()) {
				return
			}
		}
	}
}

// Expired is like All for the records that have expired since the given instant. Their markers still have their values.
func (s *Set) Expired(t Table, after time.Time) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		then, now := after.UnixMicro(), s.now().UnixMicro()
		for e := range s.entriesIn(t) {
			if !e.inForce(now) && e.inForce(then) && !yield(e.record()) {
				return
			}
		}
	}
}

// Entries is like All for the entries of all tables, including markers.
func (s *Set) Entries() iter.Seq[Entry] { return s.entriesOf(0, leaves) }

// entriesIn returns the entries of a table.
func (s *Set) entriesIn(t Table) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for e := range s.entriesOf(int(t.stored())*leavesPerTable, leavesPerTable) {
			if e.table() == t && !yield(e) {
				return
			}
		}
	}
}

// entriesOf yields the entries of n consecutive leaves, beginning with the leaf first.
func (s *Set) entriesOf(first, n int) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		var cells []cell
		for i := first; i < first+n; i++ {
			cells = s.appendCells(cells[:0], i)
			for _, cell := range cells {
				if !yield(cell.entry) {
					return
				}
			}
		}
	}
}

// Size returns the size of a table.
func (s *Set) Size(t Table) Size {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.sizes[t]
}

// Digest returns a hash of all records and markers. It is 0 for an empty set.
func (s *Set) Digest() (sum uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, d := range &s.digests {
		sum += d
	}
	return sum
}

// NewestChange returns the latest [Change].At among all records and markers that the set has had, or 0.
func (s *Set) NewestChange() int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.newest
}

// HasChangeBetween reports whether a record or marker has a [Change].At from first to last. It may read the whole set.
func (s *Set) HasChangeBetween(first, last int64) bool {
	for e := range s.Entries() {
		if at := e.change().At; first <= at && at <= last {
			return true
		}
	}
	return false
}
