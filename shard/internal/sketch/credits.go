package sketch

// A refund must not lower a cell, because other keys share it. So the key gets a credit: a number of units that this key
// alone subtracts from its count in that sheet. Its next units there spend the credit before any cell rises.
//
// A credit never exceeds the key's count, and a count never falls. So the loss of a credit only makes an estimate higher,
// and the credits can have a fixed size, see table.go. A key that only takes units has no credit, so a flood of wrong passwords
// displaces none.

// tag returns the name of a key's credit in this sheet. Files hold the tags, so the function must not change.
func (h *sheet) tag(key uint64) uint64 { return key ^ h.salt }

// creditOf returns the units of a key's credit.
func (h *sheet) creditOf(key uint64) uint64 { return h.credits.unitsOf(h.tag(key)) }

func (h *sheet) setCredit(key, units uint64) { h.credits.set(newCredit(h.tag(key), h.id(), units)) }

// spendCredit lowers the credit of a key by up to so many units, and returns by how many.
func (h *sheet) spendCredit(key, units uint64) uint64 {
	had := h.creditOf(key)
	spent := min(had, units)
	if spent > 0 {
		h.setCredit(key, had-spent)
	}
	return spent
}

// units returns the count of a key in this sheet, less its credit.
func (h *sheet) units(key uint64) uint64 {
	count := h.count(key)
	if count == 0 {
		return 0
	}
	return count - min(count, h.creditOf(key))
}

// giveBack lowers the units of a key in this sheet by up to so many, and returns by how many.
func (h *sheet) giveBack(key, most uint64) uint64 {
	units := min(most, h.units(key))
	if units > 0 {
		h.setCredit(key, h.creditOf(key)+units)
		h.noteChange()
	}
	return units
}

// Refund takes up to so many of a key's latest units out of what [Sketch.Count] returns, and returns how many it has taken. It
// changes the count of no other key.
func (s *Sketch) Refund(class Class, key uint64, units, after int64) (refunded int64) {
	for _, h := range s.load()[class.Group] {
		if refunded >= units {
			break
		}
		if h.countsFor(class, after) && !h.mayHaveClipped(key) {
			refunded += int64(h.giveBack(key, uint64(units-refunded)))
		}
	}
	return refunded
}

// mayHaveClipped reports whether the key may have more units than the sheet can count. A refund could be for those.
func (h *sheet) mayHaveClipped(key uint64) bool { return h.units(key) >= h.ceiling() }

// Reset makes [Sketch.Count] return 0 for a key, under every limit. It changes the count of no other key.
func (s *Sketch) Reset(group Group, key uint64, after int64) {
	for _, h := range s.load()[group] {
		if h.until > after {
			h.giveBack(key, h.ceiling())
		}
	}
}
