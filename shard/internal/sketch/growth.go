package sketch

import "slices"

// Nobody knows beforehand which class a flood will use. So the units that return at one instant begin in a small sheet. Once
// that is spent, a second one follows, which is eight times as large, and then a large one. That gets one part in n+3 of
// the free memory, if n other large sheets exist. So sheets need no plan, and quiet classes leave the memory to a flooded one.

const (
	// smallSheets is how many small sheets come before a large one.
	smallSheets = 2
	// minWords is the least size of a sheet, even if no memory is free.
	minWords = 64

	// wordTime bounds a sheet to a word for so many nanoseconds of its life. No flood is fast enough to need more, and
	// short windows would otherwise keep the garbage collector busy.
	wordTime = 16_000
)

// smallWords returns the size of a small sheet that follows so many others.
func (s *Sketch) smallWords(earlier int) int64 { return s.words / 512 << (3 * earlier) }

// sizeOfNext returns the size of a new sheet for the units of a class that return at until, given all other sheets.
func (s *Sketch) sizeOfNext(sheets []*sheet, class Class, until, now int64) (words int64, isSmall bool) {
	var large int64
	var earlier int
	for _, h := range sheets {
		if !h.isSmall {
			large++
		}
		if h.group == class.Group && h.bits == class.bits && h.until == until {
			earlier++
		}
	}
	share := (s.words - wordsOf(sheets)) / (large + 3)
	words = max(min(share, (until-now)/wordTime), minWords)
	if earlier >= smallSheets {
		return words, false
	}
	if small := s.smallWords(earlier); minWords <= small && small < words {
		return small, true
	}
	return words, false
}

// isSpent reports whether a sheet should get no further units. A foreign one could not refund them all. In a small one, unused keys
// would soon seem used once a quarter of its cells are in use, or their mean is a fortieth of the limit.
func (h *sheet) isSpent() bool {
	if h.isForeign {
		return true
	}
	if !h.isSmall {
		return false
	}
	cells := float64(len(h.words) * 64 / int(h.width))
	return 4*float64(h.usedCells.Load()) >= cells || 40*float64(h.sumOfCells.Load()) >= cells*float64(h.limit.Load())
}

// noteRise notes that a cell of a small sheet has risen.
func (h *sheet) noteRise(from, to uint64) {
	if !h.isSmall {
		return
	}
	if from == 0 {
		h.usedCells.Add(1)
	}
	h.sumOfCells.Add(to - from)
}

// resumeGrowth finds out from the size and the cells of a decoded sheet whether it is small, and how far it is spent.
func (s *Sketch) resumeGrowth(h *sheet) {
	h.isSmall = int64(len(h.words)) <= s.smallWords(smallSheets-1)
	if !h.isSmall {
		return
	}
	for i := range h.words {
		for w := h.words[i].Load(); w != 0; w >>= h.width {
			if cell := w & h.mask(); cell > 0 {
				h.noteRise(0, cell)
			}
		}
	}
}

// find returns a sheet that takes units with that life, or nil. It returns a spent one only if there is no other.
func (s *Sketch) find(class Class, now, life int64) (found *sheet) {
	for _, h := range s.load()[class.Group] {
		late := h.until - (now + life)
		if h.bits != class.bits || late <= 0 || late > class.step(life) {
			continue
		}
		if !h.isSpent() {
			return h
		}
		found = h
	}
	return found
}

// open returns a sheet that is not spent, and makes one if necessary. If there are too many sheets, it returns what find does.
func (s *Sketch) open(class Class, now, life int64) *sheet {
	s.Sweep(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	sheets := s.all()
	if h := s.find(class, now, life); h.takesUnits() || len(sheets) >= maxSheets {
		return h
	}
	step := class.step(life)
	until := (now+life)/step*step + step
	words, isSmall := s.sizeOfNext(sheets, class, until, now)
	h := newSheet(class, step, until, words)
	h.isSmall = isSmall
	h.credits = s.creditsOf(sheets)
	h.needed.Store(now + life)
	s.publish(slices.Insert(sheets, 0, h))
	return h
}

// takesUnits reports whether the sheet exists, and is not spent.
func (h *sheet) takesUnits() bool { return h != nil && !h.isSpent() }
