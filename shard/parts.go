package shard

import (
	"math/bits"

	"weir/leaky"
)

// A flooded node drops tallies, but a tally need not be a count of its own. It may be a part of another count: the cell of a
// rolling count, the length of a row of slots, the inherited units of a period, or the receipt of a restore. Dropping a part
// would corrupt a count that stays, and no approximate count could make up for that. A table knows no rules, so it recognizes a
// part by the other words of its count, whose fingerprints have the same base.
//
// The states of notices are counters of their own. If one is dropped, its notice may be repeated under the same ID.

// IsPart reports whether a tally is a part of another count that is live. It does not recognize cells, which [Table.RollingCells]
// finds.
func (t *Table) IsPart(fingerprint uint64, now int64) bool {
	isLive := func(fingerprint uint64) bool { return !leaky.Expired(t.Get(fingerprint), now) }
	if isLive(leaky.CountOfInherited(fingerprint)) || isLive(leaky.CountOfReceipt(fingerprint)) {
		return true
	}
	slots := leaky.CountOfFirstWord(fingerprint)
	for slot := range min(leaky.TallyUnits(t.Get(fingerprint)), leaky.MaxSlots) {
		if isLive(leaky.SlotWordOf(slots, firstWord(slot))) {
			return true
		}
	}
	return false
}

// RollingCells returns the fingerprints of the cells of all rolling counts whose keys callers can invent.
func (t *Table) RollingCells(now int64) map[uint64]bool {
	type head struct {
		count  uint64
		latest int64 // latest is the number of the count's latest cell.
	}
	var heads []head // Any word that is an instant may be a head.
	tallies := newFilter(t.Len())
	t.Range(now, func(fingerprint uint64, w leaky.Word) bool {
		switch {
		case !leaky.Invented(fingerprint):
		case leaky.IsTally(w):
			tallies.add(fingerprint)
		default:
			heads = append(heads, head{leaky.CountOfFirstWord(fingerprint), int64(w) % tick})
		}
		return true
	})
	cells := make(map[uint64]bool)
	for _, h := range heads {
		for age := range int64(maxLive) {
			cell := leaky.CellOf(h.count, (h.latest-age+leaky.CellNumbers)%leaky.CellNumbers)
			if tallies.mayHave(cell) && leaky.IsTally(t.Get(cell)) {
				cells[cell] = true
			}
		}
	}
	return cells
}

// filter is a Bloom filter with one bit for each fingerprint. It is much smaller than the table, so a search for missing
// fingerprints stays in the CPU's cache.
type filter []uint64

func newFilter(fingerprints int) filter { return make(filter, fingerprints/4+1) }

func (f filter) bitOf(fingerprint uint64) (word *uint64, bit uint64) {
	at, _ := bits.Mul64(fingerprint, uint64(len(f))*64)
	return &f[at/64], 1 << (at % 64)
}

func (f filter) add(fingerprint uint64) {
	word, bit := f.bitOf(fingerprint)
	*word |= bit
}

func (f filter) mayHave(fingerprint uint64) bool {
	word, bit := f.bitOf(fingerprint)
	return *word&bit != 0
}
