package records

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/dchest/siphash"
)

// These constants define the shape of the tree of digests. All nodes must agree on them, and on the hashes below.
const (
	leavesPerTable  = 4096
	leavesPerBranch = 64
	leaves          = storedTables * leavesPerTable
	branches        = leaves / leavesPerBranch
)

// A leaf holds the entries whose keys hash to it.
type leaf struct {
	cells  []cell // cells is unsorted, because scanning a few hundred hashes costs less than moving pointers.
	digest uint64 // digest is the sum of the hashes in cells.
	due    int64  // due is the instant before which no entry needs a sweep, in Unix microseconds.
}

// cell is an entry with its hash, so that searches and pulls need not touch the entry's memory.
type cell struct {
	hash  uint64 // hash has its keyBits from the hash of the key, and the rest from the hash of the entry.
	entry Entry
}

const keyBits uint64 = 0xffff << 48

// place is the position at which a key is, or would be inserted. It is valid until the leaf changes.
type place struct {
	leaf, at int // leaf is the number of the leaf, and at is the index of entry among its cells.
	keyHash  uint64
	entry    Entry // entry is empty if the set lacks the key.
}

func (s *Set) hash(text string) uint64 {
	return siphash.Hash(s.hashKey, 0, unsafe.Slice(unsafe.StringData(text), len(text)))
}

// leaf returns a copy of a leaf for reading. It is empty if the branch is not allocated yet. The caller must hold mu or writing.
func (s *Set) leaf(i int) leaf {
	if branch := s.leaves[i/leavesPerBranch]; branch != nil {
		return branch[i%leavesPerBranch]
	}
	return leaf{}
}

// appendCells appends the cells of a leaf, so that the caller can read them without a lock.
func (s *Set) appendCells(cells []cell, leaf int) []cell {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return append(cells, s.leaf(leaf).cells...)
}

func leafOf(t Table, keyHash uint64) int {
	return int(t.stored())*leavesPerTable + int(keyHash%leavesPerTable)
}

// find returns the place of a key. The caller must hold mu or writing.
func (s *Set) find(t Table, key string) place {
	hash := s.hash(key)
	p := place{leaf: leafOf(t, hash), keyHash: hash}
	for at, cell := range s.leaf(p.leaf).cells {
		if (cell.hash^hash)&keyBits == 0 && cell.entry.key() == key {
			p.at, p.entry = at, cell.entry
			break
		}
	}
	return p
}

// Ref is a compact reference to the key of an entry, which does not keep the entry in memory. It has the number of the leaf,
// and the keyBits of the cell's hash, so a few keys can have the same Ref.
type Ref uint32

// RefOf returns the reference to an entry's key.
func (s *Set) RefOf(e Entry) Ref {
	hash := s.hash(e.key())
	return Ref(leafOf(e.table(), hash)<<16 | int(hash>>48))
}

// Resolve returns the entries that the set has now for these references.
func (s *Set) Resolve(refs []Ref) (entries []Entry) {
	for _, ref := range refs {
		s.mu.RLock()
		for _, cell := range s.leaf(int(ref >> 16)).cells {
			if uint16(cell.hash>>48) == uint16(ref) {
				entries = append(entries, cell.entry)
			}
		}
		s.mu.RUnlock()
	}
	return entries
}

// replace puts e in a place, or clears the place if e is empty. It returns e as the set keeps it. The caller must hold writing.
func (s *Set) replace(p place, e Entry) Entry {
	branch := p.leaf / leavesPerBranch
	e = s.arenas[branch].exchange(p.entry, e)
	var old, added cell
	if e != "" {
		added = cell{p.keyHash&keyBits | s.hash(string(e))&^keyBits, e}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaves[branch] == nil {
		s.leaves[branch] = new([leavesPerBranch]leaf)
	}
	l := &s.leaves[branch][p.leaf%leavesPerBranch]
	if len(l.cells) == 0 {
		l.due = never
	}
	switch {
	case p.entry == "":
		l.cells = append(withSpareCapacity(l.cells), added)
	case e != "":
		old, l.cells[p.at] = l.cells[p.at], added
	case len(l.cells) == 1:
		old, l.cells = l.cells[0], nil
	default:
		last := len(l.cells) - 1
		old, l.cells[p.at] = l.cells[p.at], l.cells[last]
		l.cells[last] = cell{}
		l.cells = l.cells[:last]
	}
	if e != "" {
		l.due = min(l.due, e.due(s.swept))
		s.due = min(s.due, l.due)
		s.newest = max(s.newest, e.change().At)
	}
	l.digest += added.hash - old.hash
	s.digests[branch] += added.hash - old.hash
	size := &s.sizes[cmp.Or(e, old.entry).table()]
	size.add(old.entry.size(s.swept), -1)
	size.add(e.size(s.swept), 1)
	return e
}

// withSpareCapacity returns the cells with capacity for at least one more. It grows them by an eighth, where append would double
// them.
func withSpareCapacity(cells []cell) []cell {
	if len(cells) < cap(cells) {
		return cells
	}
	return append(slices.Grow([]cell(nil), len(cells)+len(cells)/8+4), cells...)
}
