package records

import "slices"

// urgentFactor is the factor by which [Record.Urgent] raises the bounds. It suffices for a table that both sides of a split have
// filled.
const urgentFactor = 2

// Bound returns the size beyond which a table refuses writes. Its markers are bounded only by their bytes.
func (s *Set) Bound(t Table) Size {
	return Size{Records: s.bound.Records * t.periods(), Bytes: s.bound.Bytes}
}

// boundFor returns the bound of a table for a batch. It is the raised bound only if all of the batch's records for that table are
// urgent.
func (s *Set) boundFor(t Table, batch []Record) Size {
	bound := s.Bound(t)
	if slices.ContainsFunc(batch, func(r Record) bool { return r.Table == t && !r.Urgent }) {
		return bound
	}
	return Size{Records: urgentFactor * bound.Records, Bytes: urgentFactor * bound.Bytes}
}
