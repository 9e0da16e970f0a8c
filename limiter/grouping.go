package limiter

import (
	"slices"

	"weir/leaky"
)

// grouping sorts a few checks into groups by partition.
type grouping struct {
	groups  [][]leaky.Check
	indexes [][]int // of each check, in the list that it comes from
}

func (g *grouping) add(check leaky.Check, index int) {
	at := slices.IndexFunc(g.groups, func(group []leaky.Check) bool { return group[0].Partition == check.Partition })
	if at < 0 {
		at, g.groups, g.indexes = len(g.groups), append(g.groups, nil), append(g.indexes, nil)
	}
	g.groups[at], g.indexes[at] = append(g.groups[at], check), append(g.indexes[at], index)
}
