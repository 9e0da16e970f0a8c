package holder

import (
	"slices"

	"weir/leaky"
	"weir/shard"
)

// keptChanges is the capacity, in fingerprints, that an emptied list keeps for its next batch.
const keptChanges = 64

// changes is the set of counts that a receiver lacks, by fingerprint. It is a list that may repeat
// them, because every decision adds to it, and a map would cost several cache misses each time.
//
// Counts are sent in rounds, so that a busy count cannot starve the others. A round has all counts that had changed when it
// began. It is sorted by fingerprint, which also scatters it over the receiver's table, see [shard.Table.Reserve].
type changes struct {
	list  []uint64 // list has the current round, followed by the counts that have changed since the round began.
	round int      // round is the number of counts left in the round. list[:round] has no repetitions.
	to    int      // to is the length of the batch in flight, which is list[:to]. It is 0 if there is none.
	least int      // least is a lower bound on the number of different counts in list. It saves sorting.

	// passed is the number of acknowledged counts that still take space in the array in front of list. The list is copied to a
	// smaller array once too much space is unused.
	passed int
	// isSeen is true once unseen has returned the current round for the disk, so that a long round is not saved again and again.
	isSeen bool
}

// add adds a count. It removes repetitions before it grows the list, so the memory is proportional to the size of the set.
func (c *changes) add(fingerprint uint64) {
	if len(c.list) == cap(c.list) {
		n := c.count()
		c.list = slices.Grow(c.list, max(8, n))
	}
	c.list = append(c.list, fingerprint)
}

// addAll adds every live count of a table.
func (c *changes) addAll(t *shard.Table, at int64) {
	c.list = slices.Grow(c.list, t.Len()) // Grow once, because each growth in add would sort the list.
	t.Range(at, func(fingerprint uint64, _ leaky.Word) bool {
		c.add(fingerprint)
		return true
	})
}

func (c *changes) empty() bool { return len(c.list) == 0 }

func (c *changes) has(fingerprint uint64) bool {
	_, isInRound := slices.BinarySearch(c.list[:c.round], fingerprint)
	return isInRound || slices.Contains(c.list[c.round:], fingerprint)
}

// unseen returns the counts in the set, but includes the current round only in the first call. A long round would otherwise go to
// the disk again and again.
func (c *changes) unseen() []uint64 {
	if c.isSeen {
		return c.list[c.round:]
	}
	c.isSeen = true
	return c.list
}

// count removes repetitions and returns the size of the set. A word that has changed since its round began may be in it twice.
func (c *changes) count() int {
	rest := c.list[c.round:]
	slices.Sort(rest)
	rest = slices.Compact(rest)
	c.list = c.list[:c.round+len(rest)]
	c.least = max(c.round, len(rest))
	return len(c.list)
}

// countUpTo returns the size of the set, but at most limit. It does not sort a list that is known to be that long.
func (c *changes) countUpTo(limit int) int {
	if c.least >= limit {
		return limit
	}
	return min(c.count(), limit)
}

func (c *changes) exceeds(n int) bool { return c.countUpTo(n+1) > n }

// batch returns the next batch of at most most counts, and reports whether it begins a round. It replaces the batch in flight.
func (c *changes) batch(most int) (fingerprints []uint64, begins bool) {
	if c.round == 0 || !c.exceeds(most) {
		c.round = 0
		c.round = c.count()
		c.isSeen = false
		begins = true
	}
	c.to = min(most, c.round)
	return c.list[:c.to], begins
}

// sent returns the size of the batch in flight.
func (c *changes) sent() int { return c.to }

// acknowledge removes the batch in flight. Counts that have changed since their round began stay.
func (c *changes) acknowledge() {
	if len(c.list) > 2*c.to { // Moving a long list after each batch would take quadratic time.
		c.list = c.list[c.to:]
		c.passed += c.to
	} else {
		c.list = slices.Delete(c.list, 0, c.to)
	}
	c.round -= c.to
	c.least -= c.to
	c.to = 0
	if c.passed+cap(c.list) > max(keptChanges, 4*len(c.list)) {
		c.list = append([]uint64(nil), c.list...)
		c.passed = 0
	}
}
