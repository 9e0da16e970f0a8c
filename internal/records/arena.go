package records

import "strings"

// A node can have millions of names. As objects of their own, they would cost each run of the garbage collector two
// cache misses apiece, and decisions would wait for it. So each branch copies its names into a few large blocks.

// arena is the memory of the names in a branch. Set.writing guards it.
type arena struct {
	open    *strings.Builder // open is the block to which pack appends. It is nil before the first name.
	written int              // written is the number of bytes in all blocks.
	dead    int              // dead is the part of written that belongs to entries which the set no longer has.
}

const maxBlock = 256 << 10

func isPacked(e Entry) bool { return e != "" && e.table() == Names }

// pack returns a copy of e. If it needs a new block, it leaves further bytes free there, as far as maxBlock allows.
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

// exchange accounts for the entry that leaves a slot, and returns what to store for the one that arrives. Either may be empty.
func (a *arena) exchange(old, e Entry) Entry {
	if isPacked(old) {
		a.dead += len(old)
	}
	if isPacked(e) {
		return a.pack(e, (a.written-a.dead)/8)
	}
	return e
}

// compact moves the names of a branch to new blocks if 6 to 25 % of the old ones is dead. The watchers get these names
// again, so that they too let the old blocks go. The caller must hold writing.
func (s *Set) compact(branch int, c *changes) {
	a := &s.arenas[branch]
	// Branches fill evenly. With one threshold, all would be copied at once, before the collector can free any.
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
	s.notifyWatchers(c) // at once, because one batch can compact all branches
}
