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
	// byCount has the words by the fingerprint of their count, from slot 0 on. The mutex protects only the map, because
	// actions on one count never overlap.
	byCount map[uint64][]int64
}

// dropSlotCache discards the cached slots of all rows. It must be called after a write, not before it. Then a concurrent survey
// that has read the old word leaves it only in the dropped cache.
func (t *Table) dropSlotCache() {
	if t.cachedSlots.Load() != nil { // Concurrent calls would otherwise all write to one cache line.
		t.cachedSlots.Store(nil)
	}
}

// loadCachedSlots sets the row's field cached. If the row is long, the cache then has at least that many slots.
func (r *slotRow) loadCachedSlots(length int64) {
	isLong := length > shortRow
	cache := r.table.cachedSlots.Load()
	if cache == nil {
		if !isLong {
			return
		}
		cache = &slotCache{byCount: map[uint64][]int64{}}
		r.table.cachedSlots.Store(cache)
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	r.cached = cache.byCount[r.check.Fingerprint] // A row that has become short must still update its cache.
	if invariants.Enabled {
		r.verifyCachedSlots()
	}
	if !isLong || int64(len(r.cached)) >= length {
		return
	}
	for slot := int64(len(r.cached)); slot < length; slot++ {
		r.cached = append(r.cached, r.get(firstWord(slot)))
	}
	cache.byCount[r.check.Fingerprint] = r.cached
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
