package ring

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// circle has the points of the hash ring, in the same places as the ring library. The library places only the owners. To find the
// successors, it would have to sort all points again for each member, and it knows no zones.
type circle struct {
	// members has the member of each point, as an index into the list of members. The points are in their order on the ring.
	members []int16
	// starts has for each partition the index of the first point at or after the partition's hash, or len(members) if there is
	// none.
	starts [Partitions]int
}

// newCircle returns the ring of the active members.
func newCircle(members []Member) *circle {
	type point struct {
		hash   uint64
		member int16
	}
	var all []point
	var key []byte
	for i, m := range members {
		if m.State != Active {
			continue
		}
		for n := range points {
			key = fmt.Appendf(key[:0], "%d:%s", n, m.Name)
			all = append(all, point{hasher{}.Sum64(key), int16(i)})
		}
	}
	slices.SortFunc(all, func(a, b point) int { return cmp.Compare(a.hash, b.hash) })
	c := &circle{members: make([]int16, len(all))}
	for i, p := range all {
		c.members[i] = p.member
	}
	for p := range c.starts {
		key = binary.LittleEndian.AppendUint64(key[:0], uint64(p))
		c.starts[p], _ = slices.BinarySearchFunc(all, hasher{}.Sum64(key), func(p point, hash uint64) int { return cmp.Compare(p.hash, hash) })
	}
	return c
}

// next walks around the ring from the partition's position, and returns the first member that suits, or noOwner.
func (c *circle) next(partition int, suits func(member int16) bool) int16 {
	for i := range c.members {
		if m := c.members[(c.starts[partition]+i)%len(c.members)]; suits(m) {
			return m
		}
	}
	return noOwner
}

// placeWithout returns the owners that the library would choose if the member gone were missing. members is the number of
// members, all of which must be active. Like the library, it gives each partition in turn to the next member that is below its
// maximum load.
func (c *circle) placeWithout(gone int16, members int) (owners [Partitions]int16) {
	most := int(math.Ceil(Partitions / float64(members-1) * load))
	owned := make([]int, members)
	for p := range owners {
		owners[p] = c.next(p, func(m int16) bool { return m != gone && owned[m] < most })
		owned[owners[p]]++
	}
	return owners
}
