package sketch

import (
	"math/bits"
	"math/rand/v2"
	"sync/atomic"
)

const cellsOfKey = 3

// sheet has the units of a group that return at one instant, under limits with the same number of bits.
type sheet struct {
	group Group
	bits  uint8
	width uint8 // of a cell: 1, 2, 4 and so on
	step  int64 // see [Group.step]
	until int64
	salt  uint64 // so that nobody can choose keys that share the cells of another

	limit   atomic.Uint32 // the lowest under which it has counted
	needed  atomic.Int64  // when its last unit has had its life; before until
	changed atomic.Bool   // since the last call of [Sketch.TakeChanged]
	words   []atomic.Uint64
}

func newSheet(class Class, step, until, words int64) *sheet {
	h := &sheet{group: class.Group, bits: class.bits, step: step, until: until, salt: rand.Uint64(), words: make([]atomic.Uint64, words)}
	h.width = 1 << bits.Len8(class.bits-1)
	h.limit.Store(class.limit)
	return h
}

// mask has the bits of a cell.
func (h *sheet) mask() uint64 { return 1<<h.width - 1 }

// cell returns where the nth cell of a key is. Files hold the cells, so the function must not change.
func (h *sheet) cell(key, n uint64) (word *atomic.Uint64, shift uint64) {
	const odd = 0x9E3779B97F4A7C15
	x := (key ^ h.salt + n*odd) * odd
	x = (x ^ x>>32) * odd
	bit, _ := bits.Mul64((x^x>>32)*odd, uint64(len(h.words))*64)
	return &h.words[bit/64], bit % 64 &^ uint64(h.width-1)
}

func (h *sheet) count(key uint64) uint64 {
	least := h.mask()
	for n := uint64(0); n < cellsOfKey && least > 0; n++ {
		word, shift := h.cell(key, n)
		least = min(least, word.Load()>>shift&h.mask())
	}
	return least
}

func (h *sheet) add(key, units uint64) {
	count := min(h.count(key)+units, 1<<h.bits-1)
	for n := range uint64(cellsOfKey) {
		word, shift := h.cell(key, n)
		for w := word.Load(); w>>shift&h.mask() < count; w = word.Load() {
			word.CompareAndSwap(w, w&^(h.mask()<<shift)|count<<shift)
		}
	}
	if !h.changed.Load() { // else concurrent calls would all write to one cache line
		h.changed.Store(true)
	}
}

// note notes the limit of new units, and the end of their life.
func (h *sheet) note(limit uint32, end int64) {
	for latest := h.needed.Load(); end > latest; latest = h.needed.Load() {
		h.needed.CompareAndSwap(latest, end)
	}
	for lowest := h.limit.Load(); limit < lowest; lowest = h.limit.Load() {
		h.limit.CompareAndSwap(lowest, limit)
	}
}
