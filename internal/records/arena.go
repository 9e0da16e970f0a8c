package records

import "strings"

// A node can have millions of names. As separate objects, each would cost every run of the garbage collector two cache misses,
// and decisions would wait for the collector. So each branch copies its names into a few large blocks.

// arena holds the blocks with the names of one branch. Set.writing guards it.
type arena struct {
	open    *strings.Builder // open is the block to which pack appends. It is nil before the first name.
	written int              // written is the number of bytes in all blocks.
	dead    int              // dead is the part of written that belongs to entries which the set no longer has.
}

const maxBlock = 256 << 10

// isPacked reports whether e belongs in an arena. Only names do.
func isPacked(e Entry) bool { return e != "" && e.table() == Names }

// pack copies e into the arena, and returns the copy. If it needs a new block, it reserves further bytes there for later entries,
// as far as maxBlock allows.
func (a *arena) pack(e Entry, further int) Entry {
	if a.open == nil || a.open.Cap()-a.open.Len() < len(e) {
		a.open = new(strings.Builder)
		a.open.Grow(min(len(e)+further, maxBlock))
	}
	start := a.open.Len()
	a.open.WriteString(string(e))
	a.written += len(e)
	return Entry(a.open.String()[start:])
}

// exchange notes that the entry old is replaced by e, and returns the form of e to store. Either entry may be empty.
func (a *arena) exchange(old, e Entry) Entry {
	if isPacked(old) {
		a.dead += len(old)
	}
	if isPacked(e) {
		return a.pack(e, (a.written-a.dead)/8)
	}
	return e
}

// compact moves the names of a branch to new blocks, once the dead part of the old blocks exceeds a threshold of 6 to 25 %. The
// watchers get the moved names again, so that they too release the old blocks. The caller must hold writing.
func (s *Set) compact(branch int, c *changes) {
	a := &s.arenas[branch]
	// Branches fill evenly, so each has its own threshold. With a common one, all branches would be copied at once, before the
	// collector could free any old block.
	tolerated := a.written / 1024 * (64 + 3*(branch%64))
	if a.dead <= tolerated {
		return
	}
	live := a.written - a.dead
	*a = arena{}
	for i := range s.leaves[branch] {
		cells := s.leaves[branch][i].cells
		s.mu.Lock()
		for at := range cells {
			e := &cells[at].entry
			if !isPacked(*e) {
				continue
			}
			*e = a.pack(*e, live-a.written-len(*e))
			if e.inForce(s.swept) {
				c.visible = append(c.visible, *e)
			}
		}
		s.mu.Unlock()
	}
	// Notify the watchers now, so that they release the old blocks: one batch can compact all branches.
	s.notifyWatchers(c)
}
