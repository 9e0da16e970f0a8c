package shard

import "cmp"

const Spread = spread

// Rebuild drops every expired word, even where Sweep would not find it worth the work.
func (t *Table) Rebuild(now int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rebuild(now)
}

// Generations returns the length of the chain.
func (t *Table) Generations() (n int) {
	for g := t.first.Load(); g != nil; g = g.next.Load() {
		n++
	}
	return n
}

// Entries returns the number of entries in all generations.
func (t *Table) Entries() (n int) {
	for g := t.first.Load(); g != nil; g = g.next.Load() {
		n += len(g.entries)
	}
	return n
}

// Probes returns how many entries a search for the fingerprint visits in the first generation.
func (t *Table) Probes(fingerprint uint64) int {
	g := t.first.Load()
	start := g.start(fingerprint)
	for n := 0; ; n++ {
		if f := g.entries[(start+n)%len(g.entries)].fingerprint.Load(); f == fingerprint || f == 0 || f == frozen {
			return n + 1
		}
	}
}

// Places returns the number of places in the queues of all tables of the room.
func (t *Table) Places() int64 { return t.room.waiters.Load() }

// Waiters returns the number of places in the queue of one count.
func (t *Table) Waiters(fingerprint uint64) int { return len(t.queues.byCount[fingerprint].waiters) }

// CachedSlots returns how many slots of a count's row the table has cached.
func (t *Table) CachedSlots(fingerprint uint64) int {
	if cache := t.cachedSlots.Load(); cache != nil {
		return len(cmp.Or(cache.byCount[fingerprint], new(cachedRow)).words)
	}
	return 0
}
