package txn

// The executor works on all transactions of a batch at once, but must admit the same ones, and start the same blocks, as
// if they had come one after another. So in each round it goes through them in order, and notes what each may still do.
// A transaction waits for the next round if it could get in the way of an earlier one.

import (
	"math"

	"weir/internal/kinds"
	"weir/leaky"
)

// claim is what the earlier transactions of a round may still take from one bucket. Both fields are weights.
type claim struct {
	taken int64
	room  int64 // the least that any of them has found left. They can have different limits
}

// weight returns how much of a bucket so many units take. In a bucket that drains, that depends on the check's limit.
func weight(c *leaky.Check, units int64) int64 {
	if !kinds.Of(c.Rule.Kind()).Drains {
		return units
	}
	return min(units, c.Rule.Limit()+1) * int64(c.Rule.Interval())
}

// with returns the claim after a further check, which has found so many units left.
func (earlier claim) with(c *leaky.Check, remaining int64) claim {
	next := claim{taken: weight(c, c.Cost), room: weight(c, remaining)}
	if earlier.taken > 0 {
		next.taken = min(next.taken+earlier.taken, math.MaxInt64/2)
		next.room = min(next.room, earlier.room)
	}
	return next
}

func (c claim) fits() bool { return c.taken <= c.room }

// blockUse is what the earlier transactions of a round may still do with a key that has block_for.
type blockUse struct {
	passes bool // one may get past its block, so the block must not start yet
	starts bool // one may start its block, so no later one must get past
}

// reserve keeps later transactions from taking these checks' buckets in this round.
func (e *Executor) reserve(checks []leaky.Check) {
	for i := range checks {
		c := &checks[i]
		e.claims[c.Fingerprint] = claim{}
		if c.Block != nil { // the counts of several billing days have one block
			e.claims[c.Block.Fingerprint] = claim{}
		}
	}
}

func (e *Executor) isReserved(c leaky.Check) bool {
	_, reserved := e.claims[c.Fingerprint]
	if !reserved && c.Block != nil {
		_, reserved = e.claims[c.Block.Fingerprint]
	}
	return reserved
}

// mayPass reports whether the transaction may still get past the bucket at that index, as far as peeks have shown.
func (t *Txn) mayPass(i int) bool { return !t.refused && !t.Outcomes[i].ShadowRefused }

// allowAttempts lets the next peeks start blocks, except those that an earlier transaction may still get past.
func (e *Executor) allowAttempts() {
	clear(e.blocks)
	for _, t := range e.open {
		for i := range t.Checks {
			c := &t.Checks[i]
			if c.Block == nil {
				continue
			}
			c.Attempt = !e.blocks[c.Block.Fingerprint].passes
			if t.mayPass(i) {
				e.blocks[c.Block.Fingerprint] = blockUse{passes: true}
			}
		}
	}
}

// choose advances the transactions whose peek has settled their fate: those that are refused, and those that fit even
// if all earlier ones are taken. The others wait for the next round. The first one never waits, so takeAll ends.
func (e *Executor) choose() {
	clear(e.claims)
	clear(e.blocks)
	for _, t := range e.open {
		switch waits := e.waitsForBlocks(t); {
		case waits:
			e.claimUnits(t)
		case t.refused:
			t.state = undoing
		case e.claimUnits(t):
			t.setAttempt(true)
			t.state = takingScarcest
			t.next = t.scarcest()
		}
	}
}

// claimUnits adds the peeked checks of a transaction to the claims. It reports whether the order of their takes cannot
// matter, because each bucket has enough for all who claim it.
func (e *Executor) claimUnits(t *Txn) (fits bool) {
	fits = true
	linesUp := false
	for i := range t.Checks {
		c, o := &t.Checks[i], &t.Outcomes[i]
		spends := c.Cost > 0 && !o.ShadowRefused
		if !spends || t.parts[i].taken || !o.Computed() {
			continue
		}
		earlier := e.claims[c.Fingerprint]
		remaining, _ := o.Counted()
		all := earlier.with(c, remaining)
		e.claims[c.Fingerprint] = all
		if earlier.taken > 0 && !all.fits() {
			fits = false
		}
		if c.Wait > 0 && !all.fits() {
			linesUp = true
		}
	}
	if linesUp {
		e.claimLines(t)
	}
	return fits
}

// claimLines claims all that is left of the buckets in which a transaction waits. Each of them gives it a turn after the
// longest delay, however much it has left now.
func (e *Executor) claimLines(t *Txn) {
	for i := range t.Checks {
		if c := &t.Checks[i]; c.Wait > 0 && c.Cost > 0 {
			e.claims[c.Fingerprint] = claim{taken: 1}
		}
	}
}

// waitsForBlocks notes what a peeked transaction may do with blocks, and reports whether it must wait for that.
func (e *Executor) waitsForBlocks(t *Txn) (waits bool) {
	for i := range t.Checks {
		c, o := &t.Checks[i], &t.Outcomes[i]
		if c.Block == nil || !o.Computed() {
			continue
		}
		use := e.blocks[c.Block.Fingerprint]
		if t.mayPass(i) && use.starts {
			waits = true
		}
		if !c.Attempt && e.mayRunOut(c, o) {
			// A refused transaction takes nothing, so only another peek can start the block.
			waits = waits || use.passes || t.refused
			use.starts = true
		}
		use.passes = use.passes || t.mayPass(i)
		e.blocks[c.Block.Fingerprint] = use
	}
	return waits
}

// mayRunOut reports whether a peeked check may find too few units after the earlier transactions.
func (e *Executor) mayRunOut(c *leaky.Check, o *Outcome) bool {
	if c.Cost == 0 || c.Cost > c.Rule.Limit() {
		return false
	}
	remaining, _ := o.Counted()
	return !e.claims[c.Fingerprint].with(c, remaining).fits()
}
