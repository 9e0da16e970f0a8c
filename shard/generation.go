package shard

import (
	"fmt"
	"math/bits"
	"sync/atomic"

	"weir/leaky"
)

const (
	// frozen is the fingerprint of an empty entry that a rebuild has closed, and moved is the word of an entry that it has copied
	// or dropped. Both send a probe on to the next generation. No real word is negative.
	frozen = ^uint64(0)
	moved  = leaky.Word(-1)

	// minEntries is the size of the smallest generation.
	minEntries = 8
	// spread scatters fingerprints that are not evenly distributed. It is 2^64 divided by
	// the golden ratio, made odd (Knuth, The Art of Computer Programming, volume 3,
	// section 6.4).
	spread = 0x9E3779B97F4A7C15
)

// entry holds one word under its fingerprint. The package comment lists its states.
type entry struct {
	// fingerprint is 0 while the entry is empty. It changes only once.
	fingerprint atomic.Uint64
	// state is the count's [leaky.Word]. It is the constant moved once a rebuild has copied or dropped the word, which sends
	// probes on to the next generation.
	state atomic.Int64
}

func (e *entry) word() leaky.Word { return leaky.Word(e.state.Load()) }

func (e *entry) swap(from, to leaky.Word) bool {
	return e.state.CompareAndSwap(int64(from), int64(to))
}

// generation is an array of entries with a fixed size.
type generation struct {
	entries []entry
	// maxClaims is three quarters of the entries. The others stay unclaimed, so that every probe ends.
	maxClaims int64
	// claims is the number of entries that are claimed, or about to be.
	claims atomic.Int64
	// next is the generation to which a rebuild moves the words. It is nil until then, and is set under Table.mu.
	next atomic.Pointer[generation]
}

// newGeneration returns a generation that is half full with that many words. It accepts one and a half times as many.
func newGeneration(words int) *generation {
	n := max(minEntries, 2*words)
	return &generation{entries: make([]entry, n), maxClaims: int64(n) * 3 / 4}
}

// start returns the index at which a probe for the fingerprint begins.
func (g *generation) start(fingerprint uint64) int {
	i, _ := bits.Mul64(fingerprint*spread, uint64(len(g.entries)))
	return int(i)
}

// find returns the entry of the fingerprint, or the empty entry to claim for it. It returns
// nil if the search must continue in the next generation.
func (g *generation) find(fingerprint uint64) (e *entry, found bool) {
	entries := g.entries
	for i := g.start(fingerprint); ; {
		e := &entries[i]
		switch e.fingerprint.Load() {
		case fingerprint:
			return e, true
		case 0:
			return e, false
		case frozen:
			return nil, false
		}
		if i++; i == len(entries) {
			i = 0
		}
	}
}

// claim gives the empty entry to the fingerprint. It returns storeNew, storeAgain if
// another goroutine was faster, or storeGrow if the generation is full.
func (g *generation) claim(e *entry, fingerprint uint64) storeResult {
	if g.claims.Add(1) > g.maxClaims {
		g.claims.Add(-1)
		return storeGrow
	}
	if !e.fingerprint.CompareAndSwap(0, fingerprint) {
		g.claims.Add(-1)
		return storeAgain
	}
	return storeNew
}

// count returns the number of words that are live at now.
func (g *generation) count(now int64) (live int) {
	for i := range g.entries {
		if w := g.entries[i].word(); !leaky.Expired(w, now) {
			live++
		}
	}
	return live
}

// verify panics if the generation contradicts the package comment. over says that a rebuild has finished with the generation, so
// all its words must have moved. Otherwise a probe must find every fingerprint in its entry.
func (g *generation) verify(over bool) {
	for i := range g.entries {
		e := &g.entries[i]
		fingerprint, word := e.fingerprint.Load(), e.word()
		switch {
		case over && fingerprint == 0:
			panic(fmt.Sprintf("shard: a rebuild left slot %d empty", i))
		case over && fingerprint != frozen && word != moved:
			panic(fmt.Sprintf("shard: a rebuild left word %d in slot %d", word, i))
		case fingerprint == 0 || fingerprint == frozen:
			continue
		}
		if at, found := g.find(fingerprint); !over && (!found || at != e) {
			panic(fmt.Sprintf("shard: fingerprint %x is in slot %d, but a probe ends elsewhere", fingerprint, i))
		}
	}
	if n := g.claims.Load(); n > int64(len(g.entries)) {
		panic(fmt.Sprintf("shard: %d claims of %d slots", n, len(g.entries)))
	}
}
