package preview

import (
	"hash/maphash"
	"slices"
)

// customers counts the customers of counters, at eight bytes each.
type customers struct{ hashes []uint64 }

var seed = maphash.MakeSeed()

// add adds the customer of a counter: the subjects in its key, whatever their order.
func (c *customers) add(k *counter) {
	var sum uint64
	for _, s := range k.subjects {
		sum += maphash.Comparable(seed, s)
	}
	if len(k.subjects) == 0 {
		sum = maphash.String(seed, string(k.Key))
	}
	c.hashes = append(c.hashes, sum)
}

func (c *customers) count() int {
	slices.Sort(c.hashes)
	c.hashes = slices.Compact(c.hashes)
	return len(c.hashes)
}
