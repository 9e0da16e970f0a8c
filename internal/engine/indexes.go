package engine

import (
	"weir/internal/names"
	"weir/internal/records"
)

// MaxNames is the number of counters beyond which new customers get no names.
const MaxNames = 1 << 20

func (e *Engine) watchOverrides() {
	e.Cluster.Records().Watch(records.Overrides, func(batch []records.Record) {
		for _, r := range batch {
			if r.Removed {
				e.Overrides.Delete(r.Key)
			} else if err := e.Overrides.Set(r.Key, r.Value); err != nil {
				e.Log.Warn("ignoring an override that this release cannot read", "error", err.Error())
			}
		}
	})
}

func (e *Engine) watchNames() {
	e.Cluster.Records().Watch(records.Names, func(batch []records.Record) {
		for _, r := range batch {
			if r.Removed {
				r.Value = ""
			}
			e.Names.Set(r.Key, names.Name(r.Value))
		}
	})
}

// NamesAreFull reports whether new customers get no names.
func (e *Engine) NamesAreFull() bool {
	set := e.Cluster.Records()
	size, bound := set.Size(records.Names), set.Bound(records.Names)
	return e.Names.Len() >= e.MostCustomers() || size.Records >= bound.Records || size.Bytes+records.MaxEntry > bound.Bytes
}

// MostCustomers returns [MaxNames], or the node's capacity for buckets if that is lower.
func (e *Engine) MostCustomers() int {
	if capacity := e.Cluster.Room().Capacity(); capacity > 0 {
		return int(min(MaxNames, capacity))
	}
	return MaxNames
}
