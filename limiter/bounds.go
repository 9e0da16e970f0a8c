package limiter

import (
	"weir/cluster/blocks"
	"weir/internal/bounds"
	"weir/internal/records"
)

// Bounds returns how full the sets are that all nodes share.
func (l *Limiter) Bounds() []bounds.Use {
	set := l.cluster.Records()
	count := func(b bounds.Bound, t records.Table) bounds.Use {
		return bounds.Use{Bound: b, Held: set.Size(t).Records, Most: set.Bound(t).Records}
	}
	bytes := func(b bounds.Bound, t records.Table) bounds.Use {
		return bounds.Use{Bound: b, Held: set.Size(t).Bytes, Most: set.Bound(t).Bytes}
	}
	return []bounds.Use{
		count(bounds.Overrides, records.Overrides),
		bytes(bounds.OverrideBytes, records.Overrides),
		{Bound: bounds.Customers, Held: l.names.Len(), Most: l.mostCustomers()},
		count(bounds.Names, records.Names),
		bytes(bounds.NameBytes, records.Names),
		bytes(bounds.HistoryBytes, records.History),
		{Bound: bounds.Blocks, Held: len(l.cluster.Blocks()), Most: blocks.MaxEntries},
	}
}

// NamesAreFull reports whether new customers get no names, see [MaxNames]. A node with a lower capacity for buckets
// keeps fewer, and so does one whose names are long.
func (l *Limiter) NamesAreFull() bool {
	set := l.cluster.Records()
	size, bound := set.Size(records.Names), set.Bound(records.Names)
	return l.names.Len() >= l.mostCustomers() || size.Records >= bound.Records || size.Bytes+records.MaxEntry > bound.Bytes
}

func (l *Limiter) mostCustomers() int {
	if capacity := l.cluster.Room().Capacity(); capacity > 0 {
		return int(min(MaxNames, capacity))
	}
	return MaxNames
}
