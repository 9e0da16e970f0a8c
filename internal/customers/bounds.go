package customers

import (
	"weir/cluster/blocks"
	"weir/internal/bounds"
	"weir/internal/records"
)

// Bounds returns how full the sets are that all nodes share.
func (sv *Service) Bounds() []bounds.Use {
	set := sv.engine.Cluster.Records()
	count := func(b bounds.Bound, t records.Table) bounds.Use {
		return bounds.Use{Bound: b, Held: set.Size(t).Records, Most: set.Bound(t).Records}
	}
	bytes := func(b bounds.Bound, t records.Table) bounds.Use {
		return bounds.Use{Bound: b, Held: set.Size(t).Bytes, Most: set.Bound(t).Bytes}
	}
	return []bounds.Use{
		count(bounds.Overrides, records.Overrides),
		bytes(bounds.OverrideBytes, records.Overrides),
		{Bound: bounds.Customers, Held: sv.engine.Names.Len(), Most: sv.engine.MostCustomers()},
		count(bounds.Names, records.Names),
		bytes(bounds.NameBytes, records.Names),
		bytes(bounds.HistoryBytes, records.History),
		{Bound: bounds.Blocks, Held: len(sv.engine.Cluster.Blocks()), Most: blocks.MaxEntries},
	}
}
