package admin

import (
	"weir/cluster"
	"weir/internal/records"
)

func (c collector) collectRecords(m metrics) {
	count := m.gauge("weir_records", "Records in force, the same on all nodes: overrides, names or history.", "table")
	bytes := m.gauge("weir_record_bytes", "Size of the overrides, names or history, including removed and expired records.", "table")
	for _, table := range records.Tables() {
		size := c.Cluster.Records().Size(table)
		count(float64(size.Records), table.String())
		bytes(float64(size.Bytes), table.String())
	}
	used := m.gauge("weir_bound_used_ratio", "Used share of each storage limit: "+
		"overrides, override_bytes, customers, names, name_bytes, history_bytes or blocks.", "bound")
	for _, u := range c.Customers.Bounds() {
		used(u.Ratio(), u.Label)
	}
	stats := c.Cluster.RecordSync().Stats()
	writes := m.counter("weir_record_writes_total",
		"Writes of overrides and history, by how safely they were stored: durable, one_disk or memory.", "storage")
	writes(float64(stats.Durable.Load()), string(cluster.Durable))
	writes(float64(stats.OneDisk.Load()), string(cluster.OneDisk))
	writes(float64(stats.InMemory.Load()), string(cluster.InMemory))
	m.counter("weir_records_pulled_total", "Records that this node had missed, and has fetched from others.")(float64(stats.Pulled.Load()))
	m.counter("weir_records_dropped_total",
		"Customer IDs that weir usage may lack, because a queue or table was full.")(float64(stats.DroppedNotes.Load()))
}
