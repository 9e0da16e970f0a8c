package engine

import (
	"strings"
	"sync/atomic"

	"weir/internal/records"
)

// MaxNames is the number of counters beyond which new customers get no names.
const MaxNames = 1 << 20

// NameBudget returns how many bytes of names, as [records.Size] counts them, fit into a node with that much memory. That is 76
// MiB of 256, and 230 MiB of 512. From 1 GiB on, or if the memory is unknown, it is the table's own bound.
func NameBudget(memory int64) int {
	const reserve = 128 << 20 // This part is for what does not shrink with the memory.
	if memory <= 0 {
		return records.MaxBytes
	}
	return int(min(max((memory-reserve)*3/5, memory/4), records.MaxBytes))
}

// MostNameBytes returns the size beyond which this node records no further names. It keeps the names from files, backups and
// other nodes even beyond that size.
func (e *Engine) MostNameBytes() int { return NameBudget(e.Cluster.Records().Memory().Least()) }

// MostCustomers returns how many customers can have two names of the average size, so that a flood leaves capacity for the
// next period. It is at most [MaxNames], and the node's capacity for buckets.
func (e *Engine) MostCustomers() int {
	fitting := e.MostNameBytes() / 2 / averageName(e.sizeOfNames())
	most := min(max(fitting, 1), MaxNames)
	if capacity := e.Cluster.Room().Capacity(); capacity > 0 {
		return int(min(int64(most), capacity))
	}
	return most
}

// sizeOfNames returns the size of the table of names without its few gap records. Those must neither make the average name seem
// shorter, nor take the capacity that is kept for the next name of each known customer.
func (e *Engine) sizeOfNames() records.Size {
	size := e.Cluster.Records().Size(records.Names)
	size.Records -= int(e.gapRecords.count.Load())
	size.Bytes -= int(e.gapRecords.bytes.Load())
	return size
}

// gapRecords measures the records whose keys begin with the gapPrefix. They lie in the table of customers' names, but say what
// lists of usage or counts lack. So they are subtracted when the capacity for names is computed.
type gapRecords struct {
	// keys has the key of each such record, so that a repeated write or removal counts once. Only the watcher of the names uses it,
	// so it has no lock.
	keys         map[string]bool
	count, bytes atomic.Int64 // count and bytes are the number and the size of these records. Any goroutine may read them.
}

func (g *gapRecords) watch(r records.Record) {
	const overhead = 48 // This is what [records.Size] adds for each record.
	size := int64(len(r.Key) + overhead)
	switch isKnown := g.keys[r.Key]; {
	case isKnown && r.Removed:
		delete(g.keys, r.Key)
		g.bytes.Add(-size)
	case !isKnown && !r.Removed:
		g.keys[strings.Clone(r.Key)] = true
		g.bytes.Add(size)
	}
	g.count.Store(int64(len(g.keys)))
}

// averageName returns the bytes of the average name in a table, or 1 if it has none.
func averageName(table records.Size) int {
	const marker = 60 // The marker of a removed name takes its key, and the overhead of a record.
	return max((table.Bytes-table.Markers*marker)/max(table.Records, 1), 1)
}

// capacityForNames returns how many further names of the average size fit. besides is a number of bytes that must stay free for
// something else. The result can be negative.
func (e *Engine) capacityForNames(besides int) int {
	set := e.Cluster.Records()
	size := e.sizeOfNames()
	byBytes := (e.MostNameBytes() - records.MaxEntry - size.Bytes - besides) / averageName(size)
	return min(set.Bound(records.Names).Records-size.Records, byBytes)
}

// capacityForCustomers returns how many new customers may get names. It can be negative.
//
// In a month's first days, customers still have the names of two earlier months, and a third may not fit for all. So new
// customers get only the capacity that is left when each known customer has a name for its running period.
//
// While a node is down, purged names wait until it can confirm that they are unused. They count twice, because that node can
// bring them back while a pass over the waiting names still holds their memory.
func (e *Engine) capacityForCustomers() int {
	known := e.Names.Len()
	allowed := e.MostCustomers() - known
	free := e.capacityForNames(2 * int(e.waiting.removedBytes.Load()))
	// In this case, all allowed customers fit even if every known customer needs a new name. So the lapsed names need not be
	// counted.
	if allowed <= free-known {
		return allowed
	}
	return min(allowed, free-e.Names.Lapsed(e.Now().Unix()))
}

// CustomersNow returns the number of customers at which new ones get no names today. It is less than [Engine.MostCustomers] while
// the known customers need the capacity for a further name.
func (e *Engine) CustomersNow() int {
	return max(min(e.MostCustomers(), e.Names.Len()+max(e.capacityForCustomers(), 0)), 1)
}

// NamesAreFull reports whether new customers get no names.
func (e *Engine) NamesAreFull() bool { return e.capacityForCustomers() <= 0 }

// tableIsFull reports whether known customers get no further names either.
func (e *Engine) tableIsFull() bool { return e.capacityForNames(0) <= 0 }
