package txn

// The executor works on all transactions of a batch at once. But it must admit the same transactions, and start the same
// penalties, as if they had come one after another. So in each round it goes through them in order, and notes what each may still
// do. A transaction waits for the next round if it could get in the way of an earlier one.

import (
	"math"

	"weir/leaky"
)

// claim is what the earlier transactions of a round may still take from one count. A later transaction waits for the next round
// unless its own cost fits as well. Both fields are in the unit of [weight]: a time for a count that drains, and otherwise units.
type claim struct {
	taken int64 // taken is the sum of what these transactions may take. It is 0 if none of them claims the count.
	left  int64 // left is the least that any of them has found left. They can have different limits.
}

// weight returns how much of a count so many units occupy, in a measure that is comparable between checks. In a count that
// drains, that is a time, which depends on the check's limit.
func weight(c *leaky.Check, units int64) int64 {
	if !c.Rule.Traits().Drains {
		return units
	}
	return min(units, c.Rule.Limit()+1) * int64(c.Rule.Interval())
}

// with returns the claim after a further check, which has found so many units left.
func (earlier claim) with(c *leaky.Check, remaining int64) claim {
	next := claim{taken: weight(c, c.Cost), left: weight(c, remaining)}
	if earlier.taken > 0 {
		next.taken = min(next.taken+earlier.taken, math.MaxInt64/2)
		next.left = min(next.left, earlier.left)
	}
	return next
}

func (c claim) fits() bool { return c.taken <= c.left }

// penaltyUse is what the earlier transactions of a round may still do with a key that has block_for.
type penaltyUse struct {
	passes bool // passes is true if one of them may get past the penalty, so the penalty must not start yet.
	starts bool // starts is true if one of them may start the penalty, so no later one must get past.
}

// reserve keeps later transactions from taking these checks' counts in this round.
func (e *Executor) reserve(checks []leaky.Check) {
	for i := range checks {
		c := &checks[i]
		e.claims[c.Fingerprint] = claim{}
		if c.Penalty != nil { // The counts of several billing days have one penalty.
			e.claims[c.Penalty.Fingerprint] = claim{}
		}
	}
}

// isReserved reports whether reserve has claimed the check's count or its penalty in this round.
func (e *Executor) isReserved(c leaky.Check) bool {
	_, reserved := e.claims[c.Fingerprint]
	if !reserved && c.Penalty != nil {
		_, reserved = e.claims[c.Penalty.Fingerprint]
	}
	return reserved
}

// mayPass reports whether the transaction may still be allowed by the check at that index, as far as peeks have shown.
func (t *Txn) mayPass(i int) bool { return !t.refused && !t.Outcomes[i].ShadowRefused }

// allowAttempts lets the next peeks start penalties, except a penalty that an earlier transaction may still get past.
func (e *Executor) allowAttempts() {
	clear(e.penalties)
	for _, t := range e.open {
		for i := range t.Checks {
			if c := &t.Checks[i]; c.Penalty != nil {
				c.Attempt = !e.penalties[c.Penalty.Fingerprint].passes
			}
		}
		for i := range t.Checks {
			if c := &t.Checks[i]; c.Penalty != nil && t.mayPass(i) {
				e.penalties[c.Penalty.Fingerprint] = penaltyUse{passes: true}
			}
		}
	}
}

// choose advances the transactions whose peek is conclusive. A refused transaction goes on to undoing. A transaction that fits
// even if all earlier ones are taken goes on to taking. The others wait for the next round. The first transaction never waits, so
// takeAll ends.
func (e *Executor) choose() {
	clear(e.claims)
	clear(e.penalties)
	for _, t := range e.open {
		waits := e.waitsForPenalties(t)
		e.notePenalties(t)
		if t.refused && !waits {
			t.state = undoing
			continue
		}
		if !waits && e.fits(t) {
			t.setAttempt(true)
			t.state = taking
		}
		e.claimUnits(t)
	}
}

// claimWith returns the claim on a count after a peeked check. It reports false if the check will spend nothing.
func (e *Executor) claimWith(t *Txn, i int) (_ claim, spends bool) {
	c, o := &t.Checks[i], &t.Outcomes[i]
	if c.Cost == 0 || o.ShadowRefused || t.parts[i].taken || !o.Computed() {
		return claim{}, false
	}
	remaining, _ := o.Counted()
	return e.claims[c.Fingerprint].with(c, remaining), true
}

// fits reports whether the order of takes cannot matter, because each count has enough for the transaction and for all
// earlier ones.
func (e *Executor) fits(t *Txn) bool {
	var sharesLine, isDelayed bool
	for i := range t.Checks {
		isClaimed := e.claims[t.Checks[i].Fingerprint].taken > 0
		all, spends := e.claimWith(t, i)
		if !spends {
			continue
		}
		if isClaimed && !all.fits() {
			return false
		}
		if t.Checks[i].Wait > 0 {
			sharesLine = sharesLine || isClaimed
			isDelayed = isDelayed || !all.fits()
		}
	}
	// If one count delays a transaction, the transaction takes a late turn in all its counts that allow waiting. That would hold
	// up an earlier transaction in such a count.
	return !sharesLine || !isDelayed
}

// claimUnits adds the peeked checks of a transaction to the claims.
func (e *Executor) claimUnits(t *Txn) {
	linesUp := false
	for i := range t.Checks {
		if all, spends := e.claimWith(t, i); spends {
			e.claims[t.Checks[i].Fingerprint] = all
			isDelayed := t.Checks[i].Wait > 0 && !all.fits()
			linesUp = linesUp || isDelayed
		}
	}
	if !linesUp {
		return
	}
	// The transaction gets its turn after the longest delay in each count that waits, however much that count has left now. So no
	// later transaction fits there.
	for i := range t.Checks {
		if c := &t.Checks[i]; c.Wait > 0 && c.Cost > 0 {
			e.claims[c.Fingerprint] = claim{taken: 1}
		}
	}
}

// waitsForPenalties reports whether a peeked transaction must wait for the next round, so that a penalty starts at the right
// place in the order of transactions.
func (e *Executor) waitsForPenalties(t *Txn) bool {
	for i := range t.Checks {
		c := &t.Checks[i]
		if c.Penalty == nil {
			continue
		}
		earlier := e.penalties[c.Penalty.Fingerprint]
		switch {
		case earlier.starts && t.mayPass(i):
			return true
		case !e.mayStartPenalty(t, i):
		case earlier.passes:
			return true
		case t.refused: // It takes nothing, so only another peek can start the penalty.
			return true
		}
	}
	return false
}

// notePenalties notes what a peeked transaction may still do with penalties.
func (e *Executor) notePenalties(t *Txn) {
	for i := range t.Checks {
		if penalty := t.Checks[i].Penalty; penalty != nil {
			use := e.penalties[penalty.Fingerprint]
			use.starts = use.starts || e.mayStartPenalty(t, i)
			use.passes = use.passes || t.mayPass(i)
			e.penalties[penalty.Fingerprint] = use
		}
	}
}

// mayStartPenalty reports whether a check may still start its penalty: its peek was not allowed to, and it may find too few units
// after the earlier transactions.
func (e *Executor) mayStartPenalty(t *Txn, i int) bool {
	c, o := &t.Checks[i], &t.Outcomes[i]
	canRunOut := 0 < c.Cost && c.Cost <= c.Rule.Limit()
	if c.Attempt || !canRunOut || !o.Computed() {
		return false
	}
	remaining, _ := o.Counted()
	return !e.claims[c.Fingerprint].with(c, remaining).fits()
}
