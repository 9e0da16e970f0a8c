package records

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Table is a space of keys with a bound of its own.
type Table uint8

// The tables. The numbers of the stored ones are part of the file format.
const (
	Overrides Table = 0 // Overrides has operators' settings for single customers.
	Names     Table = 1 // Names has the readable keys of reported counters.
	History   Table = 2 // History has the changes to customers. See [HistoryPrefix].

	tables       = 3
	storedTables = 2
)

// HistoryPrefix begins all keys of [History], and no other keys. On disk and between nodes, the history is part of [Names], so
// only the prefix distinguishes the two. It is longer than the key of a name.
const HistoryPrefix = "weir history\x00"

// stored returns the table in which the entries of t are stored: [Names] for the history, and otherwise t.
func (t Table) stored() Table { return min(t, Names) }

// tableOf is the inverse of [Table.stored].
func tableOf(stored Table, key string) Table {
	if stored == Names && strings.HasPrefix(key, HistoryPrefix) {
		return History
	}
	return stored
}

// Tables returns all tables.
func Tables() []Table { return []Table{Overrides, Names, History} }

// String returns "overrides", "names" or "history".
func (t Table) String() string { return [tables]string{"overrides", "names", "history"}[t] }

// periods returns the table's bound as a multiple of [MaxRecords]. Names need three times as many: a counter has a name for its
// running period and one for its previous period, and a customer with an override gets a name in any case.
func (t Table) periods() int { return [tables]int{1, 3, 1}[t] }

// The bounds of one record, in bytes.
const (
	MaxKey   = 4 << 10
	MaxValue = 16 << 10
)

// The bounds of each table. They refuse writes but not merges, so a table can exceed them after a split.
const (
	MaxRecords = 1 << 20   // Markers do not count.
	MaxBytes   = 512 << 20 // Markers count, as in [Size].
)

// Retention is how long the set keeps a marker: a year, plus a margin for clocks that differ.
const Retention = 400 * 24 * time.Hour

// historyRetention is how long the set keeps a marker of the [History]. It must outlast the pushes and pulls that are under way.
// A longer time would defeat the history's bound, and it does no harm if a dropped change comes back later.
const historyRetention = time.Minute

var (
	// ErrFull means that a write would take a table beyond [MaxRecords] or [MaxBytes].
	ErrFull = errors.New("the table is full")
	// ErrInvalid means that a record has an unknown table, no key, or too long a key or value.
	ErrInvalid = errors.New("invalid record")
)

// Record is the latest change to one key. Key and Value of a record from a set share the set's memory, so
// an index that keeps them, or parts of them, copies nothing.
type Record struct {
	Table   Table
	Removed bool // Removed makes a write remove the key. For a watcher, it means that the key was removed or has expired.
	Urgent  bool // Urgent lets a write take a table to twice its bounds, if all its records for that table are urgent.
	Key     string
	Value   string    // Value may have any bytes.
	Expires time.Time // Expires is on the wall clock, in whole microseconds. Zero means never.
	Change  Change    // Change is set by the write.
}

func (r *Record) validate() error {
	switch {
	case r.Table >= tables:
		return fmt.Errorf("%w: unknown table %d", ErrInvalid, uint8(r.Table))
	case tableOf(r.Table.stored(), r.Key) != r.Table:
		return fmt.Errorf("%w: its key does not belong to the %s", ErrInvalid, r.Table)
	case r.Key == "" || len(r.Key) > MaxKey:
		return fmt.Errorf("%w: its key has %d bytes, and must have 1 to %d", ErrInvalid, len(r.Key), MaxKey)
	case len(r.Value) > MaxValue:
		return fmt.Errorf("%w: its value has %d bytes, and may have %d", ErrInvalid, len(r.Value), MaxValue)
	}
	return nil
}

// Size is the size of a table.
type Size struct {
	Records int // Records counts the records that were in force at the last sweep.
	Markers int // Markers counts the removed and expired records that the set still keeps.
	Bytes   int // Bytes counts keys and values, and 48 more for each record or marker.
}

func (s *Size) add(other Size, sign int) {
	s.Records += sign * other.Records
	s.Markers += sign * other.Markers
	s.Bytes += sign * other.Bytes
}
