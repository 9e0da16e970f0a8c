package history

import (
	"encoding/binary"
	"iter"
	"slices"

	"weir/internal/records"
)

// imports indexes the history's records of imported overrides. Each record has many rows, because a record for each row would
// cost more than the override that it describes. There is no index by customer either, since scanning [MaxChanges] rows takes
// only about a millisecond. Log.mu protects it.
type imports struct {
	records []stored // records has the oldest record first.
	rows    int      // rows counts the rows of all records.
	most    int      // most is the number of rows beyond which the oldest records are dropped.
}

// stored is the key of a record with either its whole value, or the JSON of one of its rows.
type stored struct{ key, value string }

// row is a change in JSON with its customer.
type row struct {
	customer uint64
	change   string
}

const rowHead = 10 // bytes of the customer's hash and the change's length

// rowsOf returns the number of rows in an import's record, which its key has in place of a customer.
func rowsOf(key string) int { return int(customerOf(key)) }

// pack divides rows into as few records as possible. It yields the rows and the value of each record.
func pack(rows []row) iter.Seq2[[]row, string] {
	return func(yield func([]row, string) bool) {
		var value []byte
		first := 0
		for i, r := range rows {
			value = binary.BigEndian.AppendUint64(value, r.customer)
			value = binary.BigEndian.AppendUint16(value, uint16(len(r.change)))
			value = append(value, r.change...)
			if i+1 < len(rows) && len(value)+rowHead+len(rows[i+1].change) <= records.MaxValue {
				continue
			}
			if !yield(rows[first:i+1], string(value)) {
				return
			}
			value = value[:0]
			first = i + 1
		}
	}
}

// unpack yields the rows in the value of a record. It stops at a truncated row.
func unpack(value string) iter.Seq[row] {
	return func(yield func(row) bool) {
		for len(value) >= rowHead {
			head := []byte(value[:rowHead])
			end := rowHead + int(binary.BigEndian.Uint16(head[8:]))
			if end > len(value) || !yield(row{binary.BigEndian.Uint64(head), value[rowHead:end]}) {
				return
			}
			value = value[end:]
		}
	}
}

func (m *imports) apply(r records.Record) {
	at, known := slices.BinarySearchFunc(m.records, r.Key, func(s stored, key string) int { return byTime(s.key, key) })
	switch {
	case r.Removed && known:
		m.rows -= rowsOf(m.records[at].key)
		m.records = slices.Delete(m.records, at, at+1)
	case !r.Removed && !known:
		m.rows += rowsOf(r.Key)
		m.records = slices.Insert(m.records, at, stored{r.Key, r.Value})
	}
}

// after returns the time of the last row of each customer that has a row after the given instant.
func (m *imports) after(instant int64) map[uint64]int64 {
	latest := make(map[uint64]int64)
	for _, s := range slices.Backward(m.records) {
		if timeOf(s.key) <= instant {
			break
		}
		for r := range unpack(s.value) {
			latest[r.customer] = max(latest[r.customer], timeOf(s.key))
		}
	}
	return latest
}

// displaced returns the keys of the oldest records, which must be dropped so that the added rows fit.
func (m *imports) displaced(added int) (dropped []string) {
	excess := m.rows + added - m.most
	for i := 0; added > 0 && excess > 0 && i < len(m.records); i++ {
		dropped = append(dropped, m.records[i].key)
		excess -= rowsOf(m.records[i].key)
	}
	return dropped
}

// of returns the last [MaxPerCustomer] rows of a customer, the oldest first.
func (m *imports) of(customer uint64) (found []stored) {
	for _, s := range m.records {
		for r := range unpack(s.value) {
			if r.customer == customer {
				found = append(found, stored{s.key, r.change})
			}
		}
	}
	return found[max(0, len(found)-MaxPerCustomer):]
}
