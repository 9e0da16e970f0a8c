package sketch

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

const mebiWord = 9 << 20 // the size of a sketch whose grids have 1<<20 words

// sizesOf returns the words of a class's grids, the oldest first.
func sizesOf(s *Sketch, class Class) string {
	var sizes []int
	for _, g := range slices.Backward(s.load()[class.Group]) {
		sizes = append(sizes, len(g.words))
	}
	return fmt.Sprint(sizes)
}

func addKeys(s *Sketch, class Class, from, to uint64) {
	for key := from; key < to; key++ {
		s.Add(class, 1<<40+key, 1, start, hour)
	}
}

func TestGridsGrowWithTheirLoadAlsoAcrossRestarts(t *testing.T) {
	s, class := sized(mebiWord), hourly(5)
	var added uint64
	for _, step := range []struct {
		keys  uint64
		sizes string
	}{
		{1000, "[2048]"},
		{2000, "[2048 16384]"},
		{10_000, "[2048 16384]"},
		{15_000, "[2048 16384 343381]"},
		{1_000_000, "[2048 16384 343381]"},
	} {
		addKeys(s, class, added, step.keys)
		added = step.keys
		equal(t, fmt.Sprint(added, " keys"), sizesOf(s, class), step.sizes)
		s = restarted(t, s, mebiWord)
	}
}

func TestQuietClassesLeaveTheMemoryToAFlood(t *testing.T) {
	s := sized(mebiWord)
	for family := range uint8(12) {
		addKeys(s, NewClass(GroupOf(2+family, time.Hour), 5, 5), 0, 1000)
	}
	addKeys(s, hourly(5), 0, 15_000)
	equal(t, "the sheets of the flood", sizesOf(s, hourly(5)), "[2048 16384 335189]")
}

// Under a high limit, the mean of the cells stays low for long, but new keys would still lose some units in each grid.
func TestSmallGridsAddFewFalseUnits(t *testing.T) {
	for _, limit := range []int64{1, 3, 5, 100, 100_000} {
		s, class := sized(mebiWord), hourly(limit)
		for keys := uint64(0); len(s.all()) <= smallGrids; keys++ {
			addKeys(s, class, keys, keys+1)
		}
		used := 0
		for key := range uint64(10_000) {
			used += int(min(unitsOf(s, class, key), 1))
		}
		if errs := s.Errors(start); used > 500 || errs.Inflated >= 0.01 {
			t.Errorf("limit %d: %d of 10,000 unused keys seem used, and the errors are %+v", limit, used, errs)
		}
	}
}

func TestSpentGridGoesOnIfThereAreTooManyOthers(t *testing.T) {
	s, class := sized(mebiWord), hourly(5)
	addKeys(s, class, 0, 1)
	for n := 0; len(s.all()) < maxGrids; n++ {
		s.Add(NewClass(Group{uint8(n), uint8(n >> 8)}, 1, 1), 1, 1, start, hour)
	}
	addKeys(s, class, 1, 5000)
	equal(t, "a further key", s.Add(class, 1, 2, start, hour) && unitsOf(s, class, 1) >= 2, true)
	equal(t, "sheets", sizesOf(s, class), "[2048]")
}
