// Package sketch counts the units of any number of keys in fixed memory. It may count too many, but never too few.
//
// A sheet has the units of one [Group] that return at one instant. It is a count-min sketch with conservative update: a
// key has three cells, which it shares with others. Its count is the least of them, and new units raise only the cells
// that are below the new count. Nothing lowers a cell, so no flood erases a count. A sheet is dropped whole, so the units
// of a long flood do not pile up either.
//
// A new sheet gets one part in n+4 of the free memory, if n others exist. So sheets need no plan: a few get much, and
// the sixtieth still gets enough for a quiet rule.
package sketch

import (
	"cmp"
	"maps"
	"math"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxSheets = 1024
	minWords  = 64 // of a sheet, even if no memory is free

	// wordTime bounds a sheet to a word for so many nanoseconds of its life. No flood is fast enough to need more, and
	// short windows would otherwise keep the garbage collector busy.
	wordTime = 16_000
)

// Group names the keys that share sheets. A flood in one group leaves the counts of the others alone. Files hold its
// numbers.
type Group struct {
	Family uint8 // up to the caller
	Octave uint8 // the bits of the window, so that the number of groups has a bound
}

// GroupOf returns the group of a family's keys with that window.
func GroupOf(family uint8, window time.Duration) Group {
	return Group{family, uint8(bits.Len64(uint64(window)))}
}

// Class is what a sketch needs to know about the rule of a key.
type Class struct {
	Group
	bits  uint8  // of the highest count that matters
	limit uint32 // only for [Sketch.WrongShare]
}

// NewClass returns the class of keys that are refused at a limit, and whose counts matter up to most.
func NewClass(group Group, limit, most int64) Class {
	return Class{group, uint8(bits.Len64(uint64(most))), uint32(min(limit, math.MaxUint32))}
}

// Sketch is safe for concurrent use, and reading it takes no lock. Calls of Add for the same key must not overlap.
type Sketch struct {
	words int64 // in all sheets together

	mu     sync.Mutex // serializes changes of groups
	groups atomic.Pointer[groups]
}

// groups has the sheets of each group, the latest first. It never changes once it is published.
type groups map[Group][]*sheet

// SetSize sets about how many bytes the sketch takes at most. It takes none while it is idle. Call it before any other method.
func (s *Sketch) SetSize(bytes int64) { s.words = bytes / 8 }

// Idle reports whether there is no sheet.
func (s *Sketch) Idle() bool { return s.groups.Load() == nil }

// Has reports whether the group has a sheet.
func (s *Sketch) Has(group Group) bool { return len(s.load()[group]) > 0 }

func (s *Sketch) load() groups {
	if g := s.groups.Load(); g != nil {
		return *g
	}
	return nil
}

// all returns the sheets of all groups.
func (s *Sketch) all() []*sheet { return slices.Concat(slices.Collect(maps.Values(s.load()))...) }

// Count returns the units of a key that return after an instant, and when at most so many of them are left, or 0 if that is so
// already. They include those that were counted under a lower limit. Those of much higher limits are left out, or a flood of
// high costs would exhaust all small limits.
func (s *Sketch) Count(class Class, key uint64, after, most int64) (units, until int64) {
	for _, h := range s.load()[class.Group] {
		if h.until <= after || h.bits > class.bits {
			continue
		}
		units += int64(h.count(key))
		if units > most {
			until = max(until, h.until)
		}
	}
	return units, until
}

// Add counts units of a key for at least life, and longer by at most half of life or of the window. It reports false if
// that needs a new sheet, and there are too many.
func (s *Sketch) Add(class Class, key uint64, units, now, life int64) bool {
	h := s.find(class, now, life)
	if h == nil {
		h = s.open(class, now, life)
	}
	if h == nil {
		return false
	}
	h.add(key, uint64(units))
	h.note(class.limit, now+life)
	return true
}

// Accepts reports whether Add would count.
func (s *Sketch) Accepts(class Class, now, life int64) bool {
	return s.find(class, now, life) != nil || len(s.all()) < maxSheets
}

// step returns the time between the ends of two sheets. It is a power of two, so that all lives share few sheets.
func (g Group) step(life int64) int64 {
	return 1 << (max(bits.Len64(uint64(life)), int(g.Octave), 2) - 2)
}

func (s *Sketch) find(class Class, now, life int64) *sheet {
	for _, h := range s.load()[class.Group] {
		late := h.until - (now + life)
		if h.bits == class.bits && 0 < late && late <= class.step(life) {
			return h
		}
	}
	return nil
}

func (s *Sketch) open(class Class, now, life int64) *sheet {
	s.Sweep(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	sheets := s.all()
	if h := s.find(class, now, life); h != nil || len(sheets) >= maxSheets {
		return h
	}
	step := class.step(life)
	until := (now+life)/step*step + step
	share := (s.words - wordsOf(sheets)) / int64(len(sheets)+4)
	h := newSheet(class, step, until, max(min(share, (until-now)/wordTime), minWords))
	h.needed.Store(now + life)
	s.publish(append(sheets, h))
	return h
}

func wordsOf(sheets []*sheet) (words int64) {
	for _, h := range sheets {
		words += int64(len(h.words))
	}
	return words
}

// Sweep frees the sheets whose units have all had their life.
func (s *Sketch) Sweep(now int64) {
	s.drop(func(h *sheet) bool { return h.needed.Load() <= now })
}

// Forget drops the sheets for windows or lives of about that length, or longer.
func (s *Sketch) Forget(length time.Duration) {
	least := Group{}.step(int64(length))
	s.drop(func(h *sheet) bool { return h.step >= least })
}

func (s *Sketch) drop(isOver func(*sheet) bool) {
	if s.Idle() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if sheets := s.all(); slices.ContainsFunc(sheets, isOver) {
		s.publish(slices.DeleteFunc(sheets, isOver))
	}
}

// publish replaces all sheets. The caller must hold mu.
func (s *Sketch) publish(sheets []*sheet) {
	if len(sheets) == 0 {
		s.groups.Store(nil)
		return
	}
	slices.SortFunc(sheets, func(a, b *sheet) int { return cmp.Compare(b.until, a.until) })
	next := make(groups)
	for _, h := range sheets {
		next[h.group] = append(next[h.group], h)
	}
	s.groups.Store(&next)
}

// Bytes returns the memory that the sheets take.
func (s *Sketch) Bytes() int64 { return 8 * wordsOf(s.all()) }

// WrongShare returns the share of unused keys that seem to have reached their limit, under the rule where that is highest.
// It tries a sample of keys.
func (s *Sketch) WrongShare(now int64) float64 {
	const sample = 2000
	tried := make(map[Class]bool)
	most := 0
	for _, h := range s.all() {
		class := Class{h.group, h.bits, h.limit.Load()}
		if !tried[class] {
			tried[class] = true
			most = max(most, s.exhausted(class, sample, now))
		}
	}
	return float64(most) / sample
}

// exhausted returns how many of the first keys have reached the limit.
func (s *Sketch) exhausted(class Class, keys uint64, now int64) (n int) {
	for key := range keys {
		if units, _ := s.Count(class, key, now, 0); units >= int64(class.limit) {
			n++
		}
	}
	return n
}
