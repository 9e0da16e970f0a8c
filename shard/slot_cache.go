package shard

import (
	"fmt"
	"sync"

	"weir/internal/invariants"
)

// Every action on a count of slots surveys the first word of each slot in its row, see slots.go. Those words are
// scattered over the table, so each costs a probe and often a cache miss. For a long row, the table therefore keeps them
// side by side as well. That cache is neither copied nor saved, and a survey refills it from the table.
//
// An action on a row updates the cache along with the table. Any other write may concern a slot, because a fingerprint does
// not show its row. So [Table.Merge], [Table.Set] and [Table.Clear] drop the whole cache. [Table.Sweep] does so too, which
// frees the memory of rows that are no longer used.

// shortRow is the greatest length of a row that gets no cache.
const shortRow = 32

// slotCache has the first words of the slots of a table's long rows. A row is the slots of one concurrency limit, and a slot's
// first word says when the slot expires.
type slotCache struct {
	mu sync.Mutex
	// byCount has the rows by the fingerprint of their count. The mutex protects only the map, because
	// actions on one count never overlap.
	byCount map[uint64]*cachedRow
}

// cachedRow is the cache of one row.
type cachedRow struct {
	words []int64 // words has the first word of each slot, from slot 0 on.
	// lapsedBefore is that of the row's last survey. It changes only every few seconds, and until then no further lease can lapse.
	lapsedBefore int64
}

// dropSlotCache discards the cached slots of all rows. It must be called after a write, not before it. Then a concurrent survey
// that has read the old word leaves it only in the dropped cache.
func (t *Table) dropSlotCache() {
	if t.cachedSlots.Load() != nil { // Concurrent calls would otherwise all write to one cache line.
		t.cachedSlots.Store(nil)
	}
}

// loadCachedSlots sets the row's field cached for a survey. If the row is long, the cache then has at least that many slots. It also
// spares the survey the search for lapsed leases, if an earlier survey has made the same search.
func (r *slotRow) loadCachedSlots(length int64) {
	isLong := length > shortRow
	cache := r.table.cachedSlots.Load()
	if cache == nil {
		if !isLong {
			return
		}
		cache = &slotCache{byCount: map[uint64]*cachedRow{}}
		r.table.cachedSlots.Store(cache)
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	row := cache.byCount[r.check.Fingerprint] // A row that has become short must still update its cache.
	if row == nil {
		if !isLong {
			return
		}
		row = new(cachedRow)
		cache.byCount[r.check.Fingerprint] = row
	}
	r.cached = row.words
	if invariants.Enabled {
		r.verifyCachedSlots()
	}
	for slot := int64(len(row.words)); isLong && slot < length; slot++ {
		row.words = append(row.words, r.get(firstWord(slot)))
	}
	r.cached = row.words
	if r.lapsedBefore <= row.lapsedBefore {
		r.lapsedBefore = 0
	} else {
		row.lapsedBefore = r.lapsedBefore
	}
}

// verifyCachedSlots panics if the cache contradicts the table. A rebuild may have dropped words that have expired.
func (r *slotRow) verifyCachedSlots() {
	for slot, cached := range r.cached {
		stored := r.get(firstWord(int64(slot)))
		if max(cached, r.now) != max(stored, r.now) {
			panic(fmt.Sprintf("shard: slot %d has the word %d, but the cache has %d", slot, stored, cached))
		}
	}
}

// setFirstWord stores the first word of a slot, in the table and in the cache.
func (r *slotRow) setFirstWord(slot, word int64, changed changeFunc) {
	r.set(firstWord(slot), word, changed)
	if slot < int64(len(r.cached)) {
		r.cached[slot] = word
	}
}
