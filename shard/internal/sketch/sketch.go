// Package sketch counts the units of any number of keys in fixed memory. It may count too many, but never too few.
//
// A sketch consists of grids. A grid has the units of one [Group] that return at one instant. It is a count-min sketch with
// conservative update: a key has three cells, which it shares with others. Its count is the least of them, and new units raise
// only the cells that are below the new count. Nothing lowers a cell, so no flood erases a count. A grid is dropped whole, so the
// units of a long flood do not pile up either. The life of a unit is the time for which it must count.
//
// growth.go says how the grids share the memory, and credits.go how a key gets units back.
package sketch

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxGrids bounds the grids of all groups together. Units that would need a further grid are not counted.
	maxGrids = 1024

	// creditDivisor gives the credits their part of the memory, which is 1/creditDivisor.
	creditDivisor = 9
)

// Group identifies the keys that share grids. A flood in one group leaves the counts of the others alone. Files hold its numbers.
type Group struct {
	// Family is any number by which the caller keeps keys apart.
	Family uint8
	// Octave is the number of bits of the window in nanoseconds. Similar windows share a group, so that the number of groups has
	// a bound.
	Octave uint8
}

// GroupOf returns the group of a family's keys with that window.
func GroupOf(family uint8, window time.Duration) Group {
	return Group{family, uint8(bits.Len64(uint64(window)))}
}

// Class is what a sketch needs to know about the rule of a key.
type Class struct {
	// Group selects the grids in which the key counts.
	Group
	// bits is the number of bits of the highest count that matters. It determines the size of the counters in the key's grids.
	bits uint8
	// lacksRefunds says that the keys never get a refund. Units beyond the highest count that matters then need not be stored,
	// which leaves more counters to other keys.
	lacksRefunds bool
	// limit is the count at which keys are refused. No count depends on it, only the growth and the errors of the sketch.
	limit uint32
}

// NewClass returns the class of keys that are refused at a limit, and whose counts matter up to most.
func NewClass(group Group, limit, most int64) Class {
	return Class{Group: group, bits: uint8(bits.Len64(uint64(most))), limit: uint32(min(limit, math.MaxUint32))}
}

// WithoutRefunds returns the class for a family that never gets a refund. Its units beyond the highest count that matters then
// take no cells.
func (c Class) WithoutRefunds() Class {
	c.lacksRefunds = true
	return c
}

// Sketch holds the grids of all groups. It is safe for concurrent use, and reading it takes no lock until a key has a
// credit. Calls that change the same key must not overlap.
type Sketch struct {
	// words is about the most memory that all grids take together, in 64-bit words.
	words int64
	// creditWords is the same bound for the credits, which are the units that refunds and resets have given back to single keys.
	creditWords int64

	// mu serializes the changes of groups. Readers take no lock.
	mu sync.Mutex
	// groups has all grids, which are the arrays of counters, by the group of keys that shares them. It is nil while there is
	// none.
	groups atomic.Pointer[groups]
}

// groups has the grids of each group, sorted by their ends, the latest first. Among grids that end together, the newest is first.
// The map never changes once it is published.
type groups map[Group][]*grid

// SetSize sets about how many bytes the sketch takes at most. It takes none while it is idle. Call it before any other method.
func (s *Sketch) SetSize(bytes int64) {
	s.creditWords = bytes / 8 / creditDivisor
	s.words = bytes/8 - s.creditWords
}

// Idle reports whether there is no grid.
func (s *Sketch) Idle() bool { return s.groups.Load() == nil }

// Has reports whether the group has a grid.
func (s *Sketch) Has(group Group) bool { return len(s.load()[group]) > 0 }

// Siblings yields a copy of the class for each other group of its family that has a grid. These groups have other windows.
func (s *Sketch) Siblings(class Class) iter.Seq[Class] {
	return func(yield func(Class) bool) {
		for group := range s.load() {
			isSibling := group.Family == class.Family && group != class.Group
			if isSibling && !yield(Class{group, class.bits, class.lacksRefunds, class.limit}) {
				return
			}
		}
	}
}

func (s *Sketch) load() groups {
	if g := s.groups.Load(); g != nil {
		return *g
	}
	return nil
}

// all returns the grids of all groups.
func (s *Sketch) all() []*grid { return slices.Concat(slices.Collect(maps.Values(s.load()))...) }

// Count returns the units of a key that return after an instant. until is when they will have fallen to most, or 0 if they are no
// higher already.
//
// The units include those that were counted under a lower limit. They leave out the units of much higher limits, because a flood
// of high costs would otherwise exhaust all small limits.
func (s *Sketch) Count(class Class, key uint64, after, most int64) (units, until int64) {
	for _, g := range s.load()[class.Group] {
		if !g.countsFor(class, after) {
			continue
		}
		units += int64(g.units(key))
		if units > most {
			until = max(until, g.until)
		}
	}
	return units, until
}

// Add counts units of a key for at least life nanoseconds. They count longer by at most half of life or of the window. Add
// reports false if it needs a new grid, and there are too many.
func (s *Sketch) Add(class Class, key uint64, units, now, life int64) bool {
	g := s.find(class, now, life)
	if !g.takesUnits() {
		g = s.open(class, now, life)
	}
	if g == nil {
		return false
	}
	g.add(class, key, uint64(units))
	g.noteUnits(class.limit, now+life)
	return true
}

// Accepts reports whether Add would count.
func (s *Sketch) Accepts(class Class, now, life int64) bool {
	return s.find(class, now, life) != nil || len(s.all()) < maxGrids
}

// step returns the time between the ends of two consecutive grids. It is a power of two, so that units with different lives share
// few grids.
func (g Group) step(life int64) int64 {
	return 1 << (max(bits.Len64(uint64(life)), int(g.Octave), 2) - 2)
}

// creditsOf returns the credits that the grids share, or new ones if there is no grid.
func (s *Sketch) creditsOf(grids []*grid) *creditTable {
	if len(grids) == 0 {
		return newCreditTable(s.creditWords)
	}
	return grids[0].credits
}

func wordsOf(grids []*grid) (words int64) {
	for _, g := range grids {
		words += int64(len(g.words))
	}
	return words
}

// Sweep frees the grids in which the life of every unit has ended.
func (s *Sketch) Sweep(now int64) {
	s.drop(func(g *grid) bool { return g.neededUntil.Load() <= now })
}

// Forget drops the grids for windows or lives of about that length, or longer.
func (s *Sketch) Forget(length time.Duration) {
	least := Group{}.step(int64(length))
	s.drop(func(g *grid) bool { return g.step >= least })
}

func (s *Sketch) drop(isOver func(*grid) bool) {
	if s.Idle() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if grids := s.all(); slices.ContainsFunc(grids, isOver) {
		s.publish(slices.DeleteFunc(grids, isOver))
	}
}

// publish replaces all grids. The caller must hold mu.
func (s *Sketch) publish(grids []*grid) {
	if len(grids) == 0 {
		s.groups.Store(nil)
		return
	}
	slices.SortStableFunc(grids, func(a, b *grid) int { return cmp.Compare(b.until, a.until) })
	grids[0].credits.setGrids(grids)
	next := make(groups)
	for _, g := range grids {
		next[g.group] = append(next[g.group], g)
	}
	s.groups.Store(&next)
}

// Bytes returns the memory that the grids and their credits take.
func (s *Sketch) Bytes() int64 {
	grids := s.all()
	rows := s.creditsOf(grids).allRows()
	return 8 * (wordsOf(grids) + int64(len(rows))*rowWords)
}
