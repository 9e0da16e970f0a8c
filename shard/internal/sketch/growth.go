package sketch

import "slices"

// The sketch cannot know beforehand which class a flood will use. So the units that return at one instant begin in a small grid.
// Once that is saturated, a second one follows, which is eight times as large, and then a large one. The large one gets 1/(n+3)
// of the free memory, if n other large grids exist. So quiet classes leave the memory to a flooded one.

const (
	// smallGrids is how many small grids come before a large one.
	smallGrids = 2
	// minWords is the least size of a grid, even if no memory is free.
	minWords = 64

	// wordTime bounds the size of a grid to one word for each wordTime nanoseconds of its life. No flood is fast enough to need
	// more, and short windows would otherwise keep the garbage collector busy.
	wordTime = 16_000
)

// smallWords returns the size of a small grid, given the number of earlier grids for the same units.
func (s *Sketch) smallWords(earlier int) int64 { return s.words / 512 << (3 * earlier) }

// sizeOfNext returns the size of a new grid for the units of a class that return at until, given all other grids.
func (s *Sketch) sizeOfNext(grids []*grid, class Class, until, now int64) (words int64, isSmall bool) {
	var large int64
	var earlier int
	for _, g := range grids {
		if !g.isSmall {
			large++
		}
		if g.group == class.Group && g.bits == class.bits && g.until == until {
			earlier++
		}
	}
	share := (s.words - wordsOf(grids)) / (large + 3)
	words = max(min(share, (until-now)/wordTime), minWords)
	if earlier >= smallGrids {
		return words, false
	}
	if small := s.smallWords(earlier); minWords <= small && small < words {
		return small, true
	}
	return words, false
}

// isSaturated reports whether a grid should get no further units. A legacy grid never should, because it could not refund them
// all. A small grid is saturated once a quarter of its cells are in use, or their mean is a fortieth of the limit. Unused keys
// would then soon seem used.
func (g *grid) isSaturated() bool {
	if g.isLegacy {
		return true
	}
	if !g.isSmall {
		return false
	}
	cells := float64(len(g.words) * 64 / int(g.width))
	return 4*float64(g.usedCells.Load()) >= cells || 40*float64(g.sumOfCells.Load()) >= cells*float64(g.limit.Load())
}

// noteRise notes that a cell of a small grid has risen.
func (g *grid) noteRise(from, to uint64) {
	if !g.isSmall {
		return
	}
	if from == 0 {
		g.usedCells.Add(1)
	}
	g.sumOfCells.Add(to - from)
}

// resumeGrowth works out from the size and the cells of a decoded grid whether it is small, and how full it is.
func (s *Sketch) resumeGrowth(g *grid) {
	g.isSmall = int64(len(g.words)) <= s.smallWords(smallGrids-1)
	if !g.isSmall {
		return
	}
	for i := range g.words {
		for w := g.words[i].Load(); w != 0; w >>= g.width {
			if cell := w & g.mask(); cell > 0 {
				g.noteRise(0, cell)
			}
		}
	}
}

// find returns a grid for units with that life, or nil. It returns a saturated grid only if there is no other.
func (s *Sketch) find(class Class, now, life int64) (found *grid) {
	for _, g := range s.load()[class.Group] {
		late := g.until - (now + life)
		if g.bits != class.bits || late <= 0 || late > class.step(life) {
			continue
		}
		if !g.isSaturated() {
			return g
		}
		found = g
	}
	return found
}

// open returns a grid that is not saturated, and makes one if necessary. If there are too many grids, it returns the result of
// find.
func (s *Sketch) open(class Class, now, life int64) *grid {
	s.Sweep(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	grids := s.all()
	if g := s.find(class, now, life); g.takesUnits() || len(grids) >= maxGrids {
		return g
	}
	step := class.step(life)
	until := (now+life)/step*step + step
	words, isSmall := s.sizeOfNext(grids, class, until, now)
	g := newGrid(class, step, until, words)
	g.isSmall = isSmall
	g.credits = s.creditsOf(grids)
	g.neededUntil.Store(now + life)
	s.publish(slices.Insert(grids, 0, g))
	return g
}

// takesUnits reports whether the grid exists, and is not saturated.
func (g *grid) takesUnits() bool { return g != nil && !g.isSaturated() }
