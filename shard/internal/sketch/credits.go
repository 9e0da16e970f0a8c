package sketch

// A refund must not lower a cell, because other keys share it. So the key gets a credit: a number of units that this key
// alone subtracts from its count in that grid. Its next units there spend the credit before any cell rises.
//
// A credit never exceeds the key's count, and a count never falls. So the loss of a credit only makes an approximate count higher,
// and the credits can have a fixed size, see table.go. A key that only takes units has no credit, so a flood of wrong passwords
// displaces none.

// tag returns the identifier of a key's credit in this grid. Files hold the tags, so the function must not change.
func (g *grid) tag(key uint64) uint64 { return key ^ g.salt }

// creditOf returns the units of a key's credit.
func (g *grid) creditOf(key uint64) uint64 { return g.credits.unitsOf(g.tag(key)) }

func (g *grid) setCredit(key, units uint64) { g.credits.set(newCredit(g.tag(key), g.id(), units)) }

// spendCredit lowers a key's credit by up to units, and returns by how many.
func (g *grid) spendCredit(key, units uint64) uint64 {
	had := g.creditOf(key)
	spent := min(had, units)
	if spent > 0 {
		g.setCredit(key, had-spent)
	}
	return spent
}

// units returns the count of a key in this grid, less its credit.
func (g *grid) units(key uint64) uint64 {
	count := g.count(key)
	if count == 0 {
		return 0
	}
	return count - min(count, g.creditOf(key))
}

// giveBack lowers a key's units in this grid by up to most, and returns by how many.
func (g *grid) giveBack(key, most uint64) uint64 {
	units := min(most, g.units(key))
	if units > 0 {
		g.setCredit(key, g.creditOf(key)+units)
		g.noteChange()
	}
	return units
}

// Refund removes up to units of a key's latest units from what [Sketch.Count] returns, and returns how many it has removed. It
// changes the count of no other key.
func (s *Sketch) Refund(class Class, key uint64, units, after int64) (refunded int64) {
	for _, g := range s.load()[class.Group] {
		if refunded >= units {
			break
		}
		if g.countsFor(class, after) && !g.mayHaveClipped(key) {
			refunded += int64(g.giveBack(key, uint64(units-refunded)))
		}
	}
	return refunded
}

// mayHaveClipped reports whether the key may have more units than the grid can count. A refund must then be ignored, because it
// could be for the uncounted units.
func (g *grid) mayHaveClipped(key uint64) bool { return g.units(key) >= g.ceiling() }

// Reset makes [Sketch.Count] return 0 for a key, under every limit. It changes the count of no other key.
func (s *Sketch) Reset(group Group, key uint64, after int64) {
	for _, g := range s.load()[group] {
		if g.until > after {
			g.giveBack(key, g.ceiling())
		}
	}
}
