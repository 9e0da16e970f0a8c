// Package shard implements the state of one partition: a table that maps the
// fingerprint of a count's key to the count's word.
//
// Other programs may not rely on this package: any release may change it.
//
// The table is lock-free: a take changes its word with a compare-and-swap. Its mutex is for rebuilds, scans and operations that
// lower a word. A whole decision is not lock-free: the table's callers take short locks, which docs/architecture.md lists.
//
// All tables of a node share a [Room], which limits their counts to the node's capacity. A key that finds no capacity gets an
// approximate count in the room's sketch instead, under a second mutex (outside.go).
//
// A [Table] grows, shrinks and drops expired words by one
// operation, the rebuild. It copies the live words into a new array of the right size.
// A mutex allows one goroutine at a time to rebuild, and decisions continue meanwhile.
// An expired word gives the same results as no word, so callers cannot notice a rebuild.
//
// # Layout
//
// A table is a chain of generations. It has more than one only during a rebuild.
//
//	first ─► generation ──next──► generation
//	         │ entry │ entry │ …
//	            └ fingerprint (64 bits), word (64 bits)
//
// A generation is an array of entries with linear probing. It contains no pointers, so the
// garbage collector does not scan it. Its size never changes. At most three quarters of
// its entries are ever claimed, so every probe ends. An entry has one of these states:
//
//	fingerprint 0, word 0        empty; becomes claimed or frozen
//	fingerprint f, word 0        claimed for f, which has no word yet
//	fingerprint f, word w        holds the word of f, live or expired
//	fingerprint f, word moved    the word of f is in the next generation
//	fingerprint frozen           every probe that gets here continues in the next generation
//
// A fingerprint changes once, from 0 to f or from 0 to frozen. No entry is emptied or
// reused for another key. So if a probe for f ends at an empty entry, f is nowhere in the
// generation.
//
// # Rebuild
//
// A rebuild first publishes the next generation. Then it visits each entry of the old one,
// with the mutex held. It freezes an empty entry. For any other entry it raises the word in
// the next generation to at least the entry's word. Then it replaces the entry's word by
// moved, with a compare-and-swap from the word that it has copied. If that fails, a
// decision has raised the word meanwhile, and the rebuild copies it again. It does not copy
// expired words. After the last entry the next generation becomes the first.
//
// A rebuild that an insertion starts is done in steps: each insertion moves a few entries,
// so that no decision takes long. If the next generation fills up before all entries are
// moved, it gets a next one itself, so the chain can be longer than two.
//
// # Why no update is lost
//
// The home of f is the first generation in the chain in which a probe for f meets neither
// moved nor frozen. There the probe finds the word of f, or an empty entry for it. Every
// operation begins at the first generation and continues to the next one only after it
// has met moved or frozen. Both are final. So an operation reads and writes the word of f
// at its home, or its compare-and-swap fails and it starts again:
//
//   - A generation has at most one entry for f. Two goroutines that insert f probe the same
//     entries in the same order, and try to claim the same empty one. The loser looks at
//     that entry again. No entry before it ever becomes empty.
//   - Every write to a word is a compare-and-swap from the word that the decision has read.
//     It fails if the entry has moved. Then the decision is made again from the word in the
//     next generation. A word is the whole state of a count, so if it changes and changes
//     back, it is the same state.
//   - The home moves to the next generation when an entry becomes moved or frozen. When it
//     becomes moved, the next generation already has at least the same word. It has exactly
//     the same word, because no decision has written there yet: it must have met moved
//     first. When an entry becomes frozen, f had no word.
//   - Takes, charges and merges only raise a word. So if the word rises after the
//     rebuild has copied it, the copy is too low, the compare-and-swap to moved fails, and
//     the higher word is copied. Refund and Set can lower a word. They hold the mutex, so
//     they never run between the two steps.
//   - Every dropped word had expired, so it meant the same as no word. A concurrent call never
//     decides at an earlier instant, see [Table.Advance].
//
// With [invariants.Enabled], the code checks these claims while it runs. The tests
// compare the table with a map behind a mutex, under random operations and with
// fingerprints that all collide, and check that concurrent histories are linearizable.
package shard
