package records

import "cmp"

// This file has the rules by which replicated sets order writes: the last writer wins.
//
// The nodes' clocks decide which of two writes is later, and clocks may differ. But a write always wins over the write that it
// replaces on its own node.

// Change identifies one write to an entry.
type Change struct {
	// At is the Unix time of the write in nanoseconds. [Change.After] may delay it, so that it wins over the previous write.
	At int64
	By uint64 // By is the boot number of the writing node. It breaks ties.
}

// Compare returns a positive number if c wins over other, a negative one if it loses, and 0 if they
// are the same change.
func (c Change) Compare(other Change) int {
	return cmp.Or(cmp.Compare(c.At, other.At), cmp.Compare(c.By, other.By))
}

// After returns c, delayed as far as needed to win over previous. It returns no instant beyond latest, which is the last instant
// that the set's decoder accepts.
func (c Change) After(previous Change, latest int64) Change {
	c.At = min(max(c.At, previous.At+1), latest)
	return c
}
