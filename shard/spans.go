package shard

import (
	"time"

	"weir/internal/kinds"
	"weir/internal/tally"
	"weir/leaky"
)

// A bucket of [leaky.Fixed] or [leaky.Rolling] keeps its units in tallies, so that copies merge like those of periods.
// A tally knows its end only to the minute, so a further word, the head, has the exact instant:
//
//	Fixed     the head is the end, and the bucket's own fingerprint has the count
//	Rolling   the head is when the units of the latest cell return, and its last three digits number that cell.
//	          A cell has the units of a twentieth of the span. They return a span after the cell's end
//
// The head shifts with a node's clock, so a hand-over neither shortens nor lengthens a span.
const (
	maxLive     = 23 // cells that can count at once
	cellNumbers = tick - 1
)

// span is such a bucket at one instant.
type span struct {
	table   *Table
	check   *leaky.Check
	now     int64
	changed func(fingerprint uint64)

	step   int64 // the length of a cell; 0 for Fixed
	head   int64 // of the stored word, without the number
	stored int64 // number of the head's cell
	behind int64 // cells between that and the present one; more than the live ones if there is no head
	live   int64 // how many cells can count at once
}

// applyToSpan applies an action to such a bucket.
func (t *Table) applyToSpan(action leaky.Action, c *leaky.Check, now int64, changed func(fingerprint uint64)) leaky.Result {
	s := span{table: t, check: c, now: now, changed: changed}
	s.locate()
	var cells [maxLive]int64
	counts := s.counts(cells[:0])
	res := s.result(counts, c.Cost)
	switch {
	case action == leaky.Reset:
		s.refund(counts, leaky.MaxCost)
	case action == leaky.Peek && res.Allowed && s.lacksRoom(counts):
		return t.room.peek(res)
	case action == leaky.Peek, action.Takes() && (!res.Allowed || c.Cost == 0):
		return res
	case action.Takes() && s.lacksRoom(counts):
		_, taken := c.Rule.Take(0, now, c.Cost)
		return t.room.turnAway(taken, res)
	case action.Takes():
		s.spend(counts)
		return s.result(counts, 0)
	case c.Rule.Bans():
	case action == leaky.Charge && s.lacksRoom(counts):
		return t.room.admitUncounted(c.Rule.Balance(0, now))
	case action == leaky.Charge && (c.Cost > 0 || c.Until > 0 && counts[0] > 0):
		s.spend(counts)
	case action == leaky.Refund:
		s.refund(counts, max(c.Cost, 0))
	}
	res = s.result(counts, 1)
	res.Flags = leaky.Flags{Allowed: true}
	return res
}

func (s *span) headFingerprint() uint64 { return tally.Derive(s.check.Fingerprint, 0) }

// locate reads the head. Without one, the cells follow the clock, so that copies which begin apart agree on their numbers.
func (s *span) locate() {
	w := int64(s.table.Get(s.headFingerprint()))
	s.head, s.stored, s.live = w-w%tick, w%tick%cellNumbers, 1
	cells := int64(kinds.Of(s.check.Rule.Kind()).Cells)
	if cells == 1 {
		return
	}
	s.step = s.length() / cells / tick * tick
	s.live = (s.length()+s.step-1)/s.step + 1
	if s.head <= s.now {
		s.behind, s.stored = s.live, (s.now/s.step-s.live+cellNumbers)%cellNumbers
		s.head = (s.now/s.step+1-s.live)*s.step + s.length()
	} else if since := s.now - (s.head - s.length()); since >= 0 {
		s.behind = since/s.step + 1
	}
}

// length returns the span in whole ticks.
func (s *span) length() int64 { return (int64(s.check.Rule.Window()) + tick - 1) / tick * tick }

// cell returns the fingerprint of the cell with that age. The present one has the age 0.
func (s *span) cell(age int64) uint64 {
	if s.step == 0 {
		return s.check.Fingerprint
	}
	return tally.Derive(s.check.Fingerprint, uint64(1+s.number(age)))
}

func (s *span) number(age int64) int64 {
	return (s.stored + s.behind - age + cellNumbers) % cellNumbers
}

// returns returns when the units of a cell return.
func (s *span) returns(age int64) int64 { return s.head + (s.behind-age)*s.step }

// counts appends the units of the cells that can count, by age.
func (s *span) counts(counts []int64) []int64 {
	for age := range s.live {
		var n int64
		if age >= s.behind && s.returns(age) > s.now {
			n = tally.Count(s.table.Get(s.cell(age)))
		}
		counts = append(counts, n)
	}
	return counts
}

// result returns that of a peek.
func (s *span) result(counts []int64, cost int64) leaky.Result {
	res := s.check.Rule.Peek(0, s.now, cost)
	for age := len(counts) - 1; age >= 0; age-- {
		if counts[age] > 0 {
			res.Remaining, res.ResetAfter = res.Remaining-counts[age], time.Duration(s.returns(int64(age))-s.now)
		}
	}
	if !res.Allowed || cost == 0 || cost <= res.Remaining {
		return res
	}
	res.Allowed = false
	for age, lacking := len(counts)-1, cost-res.Remaining; lacking > 0; age-- {
		lacking, res.RetryAfter = lacking-counts[age], time.Duration(s.returns(int64(age))-s.now)
	}
	return res
}

func (s *span) lacksRoom(counts []int64) bool {
	for _, n := range counts {
		if n > 0 {
			return false
		}
	}
	return s.check.Cost > 0 && !s.check.PeekOnly && s.table.room.lacks(s.check.Fingerprint, &s.check.Rule)
}

// spend adds the cost to the present cell. Tallies outlive their cells, so it empties those that have returned, and
// those whose numbers come into use again.
func (s *span) spend(counts []int64) {
	c := s.check
	if s.step == 0 && (counts[0] == 0 || c.Until > 0) {
		length := s.length()
		if c.Until > 0 {
			length = int64(c.Until)
		}
		s.head = (s.now + length + tick - 1) / tick * tick
	}
	for age := int64(1); age < s.behind+s.live && s.behind > 0; age++ {
		if age < s.behind || age >= s.live {
			s.set(s.cell(age), 0)
		}
	}
	counts[0] = min(counts[0]+min(c.Cost, tally.Max), tally.Max)
	s.set(s.headFingerprint(), s.returns(0)+s.number(0))
	s.set(s.cell(0), tally.New(counts[0], s.returns(0)))
}

// refund takes units from the latest cells. An empty bucket of [leaky.Fixed] begins with its next request.
func (s *span) refund(counts []int64, units int64) {
	for age, n := range counts {
		if back := min(n, units); back > 0 {
			counts[age], units = n-back, units-back
			word := tally.New(n-back, s.returns(int64(age)))
			if n == back {
				word = 0
			}
			s.set(s.cell(int64(age)), word)
		}
	}
}

func (s *span) set(fingerprint uint64, word int64) {
	s.table.put(fingerprint, leaky.Word(word), s.now, s.changed)
}

// words yields the fingerprints of the head, and of all cells that a decision may read or empty.
func (s *span) words(yield func(uint64) bool) {
	more := yield(s.headFingerprint())
	for age := int64(0); more && age < s.behind+s.live; age++ {
		more = yield(s.cell(age))
	}
}
