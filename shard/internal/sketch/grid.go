package sketch

import (
	"math/bits"
	"math/rand/v2"
	"sync/atomic"
)

// A cell is only as large as its limit needs, but a charge can exceed the limit, and a refund may follow. So a key's count has
// several parts, each with three cells of its own. Units spill into the next part only once the cells of the last are full,
// so the usual key uses one part. Beyond the last part, a count is clipped.

const (
	// cellsOfKey is the number of cells that a key has in each part of its count.
	cellsOfKey = 3
	// maxParts bounds the cells that a single charge can fill.
	maxParts = 8
	// odd is the factor of all hashes.
	odd = 0x9E3779B97F4A7C15
)

// grid is one count-min sketch. It counts the units of a group that return at one instant, under limits with the same number of
// bits.
//
// A cell is a counter that several keys share. A refund must lower no cell, so it is stored as a credit: units that only this key
// subtracts.
type grid struct {
	// group identifies the keys that count in this grid.
	group Group
	// bits is the number of bits of the highest count that fits into one part. Keys whose limits need fewer bits ignore the grid.
	bits uint8
	// width is the number of bits that a cell takes: bits, rounded up to a power of two.
	width uint8
	// step is the time between the ends of two consecutive grids, in nanoseconds. until was a multiple of it when the grid was
	// opened. [Sketch.Forget] recognizes the grids of long windows by their step.
	step int64
	// until is the instant at which all units of the grid return, on the clock of the callers.
	until int64
	// salt is a random part of each hash, so that an attacker cannot choose keys that share the cells of another key.
	salt uint64

	// limit is the lowest limit under which the grid has counted. The sketch judges by it whether the grid is too full, and how
	// often it errs.
	limit atomic.Uint32
	// neededUntil is the instant at which the life of the last unit ends, so that a sweep may free the grid. It is before until.
	neededUntil atomic.Int64
	// changed says that the grid has counted or given back units since the last call of [Sketch.TakeChanged]. A sketch without
	// changes need not be saved again.
	changed atomic.Bool
	// words holds the cells, side by side.
	words []atomic.Uint64

	// credits has the units that keys have given back. All grids of a sketch share it.
	credits *creditTable
	// displacedCredits is the number of this grid's credits that newer ones have pushed out of the credit table. [Sketch.Errors]
	// reports them as forgotten refunds.
	displacedCredits atomic.Uint64

	// hasSpilled says that some count has exceeded its first part. Until then, reads skip the further parts, which could only add
	// false units.
	hasSpilled atomic.Bool
	// isLegacy says that the grid comes from a file without a supplement (supplement.go), whose writer has clipped each count to
	// one part. Such a grid counts as saturated, so that new units go to another one.
	isLegacy bool

	// isSmall says that a larger grid follows once this one is saturated (growth.go).
	isSmall bool
	// usedCells is the number of cells above 0, and sumOfCells is their sum. Both stay 0 unless the grid is small. They show when
	// a small grid is saturated.
	usedCells, sumOfCells atomic.Uint64
}

func newGrid(class Class, step, until, words int64) *grid {
	g := &grid{group: class.Group, bits: class.bits, step: step, until: until, salt: rand.Uint64(), words: make([]atomic.Uint64, words)}
	g.width = 1 << bits.Len8(class.bits-1)
	g.limit.Store(class.limit)
	return g
}

// countsFor reports whether the grid has units that count for a class, and that return after an instant.
func (g *grid) countsFor(class Class, after int64) bool {
	return g.until > after && g.bits <= class.bits
}

// most returns the units that fit into one part of a count.
func (g *grid) most() uint64 { return 1<<g.bits - 1 }

// ceiling returns the highest count that a key can have.
func (g *grid) ceiling() uint64 {
	if g.isLegacy {
		return g.most()
	}
	return maxParts * g.most()
}

// mask returns the bit mask of one cell.
func (g *grid) mask() uint64 { return 1<<g.width - 1 }

// cell returns where the nth cell of a key is. Files hold the cells, so the function must not change.
func (g *grid) cell(key, n uint64) (word *atomic.Uint64, shift uint64) {
	x := (key ^ g.salt + n*odd) * odd
	x = (x ^ x>>32) * odd
	bit, _ := bits.Mul64((x^x>>32)*odd, uint64(len(g.words))*64)
	return &g.words[bit/64], bit % 64 &^ uint64(g.width-1)
}

// count returns the sum of a key's parts, up to the first that is not full.
func (g *grid) count(key uint64) (count uint64) {
	for part := range uint64(maxParts) {
		units := g.countPart(key, part)
		count += units
		if units < g.most() || !g.hasSpilled.Load() {
			break
		}
	}
	return count
}

// countPart returns the least of the cells of one part of a key's count.
func (g *grid) countPart(key, part uint64) uint64 {
	least := g.most()
	for n := uint64(0); n < cellsOfKey && least > 0; n++ {
		word, shift := g.cell(key, part*cellsOfKey+n)
		least = min(least, word.Load()>>shift&g.mask())
	}
	return least
}

// add counts units of a key. They spend its credit before they raise any cell.
func (g *grid) add(class Class, key, units uint64) {
	units -= g.spendCredit(key, units)
	count := min(g.count(key)+units, g.ceiling())
	if class.lacksRefunds {
		count = min(count, g.most())
	}
	if count > g.most() {
		g.hasSpilled.Store(true)
	}
	for part := uint64(0); count > 0; part++ {
		inPart := min(count, g.most())
		for n := range uint64(cellsOfKey) {
			g.raise(key, part*cellsOfKey+n, inPart)
		}
		count -= inPart
	}
	g.noteChange()
}

// raise raises the nth cell of a key to at least that count.
func (g *grid) raise(key, n, count uint64) {
	word, shift := g.cell(key, n)
	for {
		w := word.Load()
		before := w >> shift & g.mask()
		if before >= count {
			return
		}
		if word.CompareAndSwap(w, w&^(g.mask()<<shift)|count<<shift) {
			g.noteRise(before, count)
			return
		}
	}
}

func (g *grid) noteChange() {
	if !g.changed.Load() { // Without this test, concurrent calls would all write to one cache line.
		g.changed.Store(true)
	}
}

// noteUnits accounts for new units that were counted under limit, and whose life lasts until end. It lowers the grid's limit and
// raises its neededUntil as necessary.
func (g *grid) noteUnits(limit uint32, end int64) {
	for latest := g.neededUntil.Load(); end > latest; latest = g.neededUntil.Load() {
		g.neededUntil.CompareAndSwap(latest, end)
	}
	for lowest := g.limit.Load(); limit < lowest; lowest = g.limit.Load() {
		g.limit.CompareAndSwap(lowest, limit)
	}
}
