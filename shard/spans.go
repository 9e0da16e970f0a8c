package shard

import (
	"slices"
	"time"

	"weir/leaky"
)

// maxLive is how many cells of a span can count at once.
const maxLive = 23

// applyToSpan applies an action to a count of [leaky.Fixed] or [leaky.Rolling].
func (t *Table) applyToSpan(action leaky.Action, c *leaky.Check, now int64, changed changeFunc) leaky.Result {
	s := span{table: t, check: c, now: ceilTick(now)}
	s.locate()
	var cells [maxLive]int64
	counts := s.counts(cells[:0])
	switch {
	case action == leaky.Peek:
		return s.peek(counts)
	case action.Takes():
		return s.take(counts, changed)
	case action == leaky.Reset:
		s.refund(counts, leaky.MaxCost, changed)
	case c.Rule.Bans():
	case action == leaky.Charge && s.lacksCapacity(counts):
		return unstored(s.balance(counts))
	case action == leaky.Charge:
		if movesEnd := c.Until > 0 && counts[0] > 0; movesEnd || c.Cost > 0 {
			s.spend(counts, changed)
		}
	case action == leaky.Refund:
		s.refund(counts, max(c.Cost, 0), changed)
	}
	return s.balance(counts)
}

// balance returns the result of an action that cannot be refused.
func (s *span) balance(counts []int64) leaky.Result {
	res := s.result(counts, 1)
	res.Flags = leaky.Flags{Allowed: true}
	return res
}

func (s *span) peek(counts []int64) leaky.Result {
	res := s.result(counts, s.check.Cost)
	if res.Allowed && s.lacksCapacity(counts) {
		return s.table.room.peek(res)
	}
	return res
}

func (s *span) take(counts []int64, changed changeFunc) leaky.Result {
	c := s.check
	res := s.result(counts, c.Cost)
	if !res.Allowed || c.Cost == 0 {
		return res
	}
	if s.lacksCapacity(counts) {
		_, taken := c.Rule.Take(0, s.now, c.Cost)
		taken.Remaining = res.Remaining - c.Cost // Earlier cells may have units.
		return s.table.room.turnAway(taken, res)
	}
	s.spend(counts, changed)
	return s.result(counts, 0)
}

// result returns the result of a peek with that cost, given the units of each cell.
func (s *span) result(counts []int64, cost int64) leaky.Result {
	res := s.check.Rule.Peek(0, s.now, cost)
	for age, n := range counts {
		if n > 0 && res.Remaining == s.check.Rule.Limit() {
			res.ResetAfter = s.wait(age, n) // The count is empty when its newest units return.
		}
		res.Remaining -= n
	}
	if !res.Allowed || cost == 0 || cost <= res.Remaining {
		return res
	}
	age := len(counts)
	for lacking := cost - res.Remaining; lacking > 0; lacking -= counts[age] {
		age--
	}
	res.Allowed = false
	res.RetryAfter = s.wait(age, counts[age])
	return res
}

// wait returns the time until the units of a cell return.
func (s *span) wait(age int, count int64) time.Duration {
	return time.Duration(s.returns(int64(age), count) - s.now)
}

// lacksCapacity reports whether the check needs a new cell, and finds no capacity for it. A count with units gets further cells
// beyond its share, but not beyond the whole capacity if its key is invented.
func (s *span) lacksCapacity(counts []int64) bool {
	c, room := s.check, s.table.room
	if counts[0] > 0 || c.Cost <= 0 || c.PeekOnly {
		return false
	}
	if hasUnits := slices.Max(counts) > 0; hasUnits && room.letsGrow(c.Fingerprint) {
		return false
	}
	return room.lacks(c.Fingerprint, &c.Rule)
}

// spend adds the cost to the present cell.
func (s *span) spend(counts []int64, changed changeFunc) {
	c := s.check
	switch {
	case s.rolls():
		s.emptyIdleCells(changed)
	case c.Until > 0:
		s.head = ceilTick(s.now + int64(c.Until))
	case counts[0] == 0:
		s.head = s.now + s.length()
	}
	counts[0] = min(counts[0]+min(c.Cost, leaky.MaxTallyUnits), leaky.MaxTallyUnits)
	s.set(s.headFingerprint(), s.latest(0)+s.number(0), changed)
	s.setCell(0, counts[0], s.now+s.length(), changed)
}

// refund removes units from the newest cells first. If that empties a count of [leaky.Fixed], its next request begins a new
// window.
func (s *span) refund(counts []int64, units int64, changed changeFunc) {
	for age, n := range counts {
		back := min(n, units)
		if back == 0 {
			continue
		}
		counts[age] -= back
		units -= back
		s.setCell(int64(age), n-back, s.returns(int64(age), n), changed)
	}
}
