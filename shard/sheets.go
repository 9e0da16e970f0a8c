package shard

import (
	"io"

	"weir/leaky"
	"weir/shard/internal/sketch"
)

// This file says which sheets of the sketch a check uses, and lets the owner of the tables keep them.

// SketchBytes is the most memory that the sketch takes for each count of the capacity.
const SketchBytes = 16

// Class is what the sketch needs to know about the rule of a count. The zero Class gets no estimate.
type Class = sketch.Class

// Unmarked is the class of a dropped count of one unit whose rule is unknown, as after a restart.
var Unmarked = sketch.NewClass(sketch.Group{Family: 0xff}, 1, 1)

// sharedClass returns the class whose units count for the check beside those of its own, or the zero Class, which has no sheets.
func sharedClass(c *leaky.Check) Class {
	switch {
	case c.Rule.Kind() == leaky.Cooldown:
		return sketch.NewClass(sketch.Group{Family: familyOf(leaky.CooldownStart, c.Fingerprint)}, 1, 1)
	case c.Rule.Traits().OneTally() && leaky.Invented(c.Fingerprint):
		return Unmarked
	}
	return Class{}
}

// familyOf keeps kinds apart, and accounts from keys that callers can invent. Files hold the result.
func familyOf(kind leaky.Kind, fingerprint uint64) uint8 {
	return uint8(kind)<<1 | uint8(fingerprint&1)
}

func groupOf(c *leaky.Check) sketch.Group {
	window := c.Rule.Window()
	if c.Rule.Kind() == leaky.CooldownStart { // a cooldown with any window may ask for the wait
		window = 0
	}
	return sketch.GroupOf(familyOf(c.Rule.Kind(), c.Fingerprint), window)
}

func classOf(c *leaky.Check) Class {
	limit := c.Rule.Limit()
	return sketch.NewClass(groupOf(c), limit, limit*(1+c.Rule.Traits().DebtWindows))
}

// estimates reports whether the check counts by an estimate if it has no room.
func (r *Room) estimates(c *leaky.Check) bool { return r.OnFull() == Estimate && !c.IsBill() }

func (r *Room) hasSheets(c *leaky.Check) bool {
	return r.sketch.Has(groupOf(c)) || r.sketch.Has(sharedClass(c).Group)
}

// ClassOf returns what [Table.KeepEstimate] needs to know about the check's count.
func (r *Room) ClassOf(c *leaky.Check) Class {
	if !r.estimates(c) {
		return Class{}
	}
	return classOf(c)
}

// KeepEstimate adds the units of a count that is one tally to the sketch, before the caller drops it and its [Inherited] units.
// They should leave out the estimate that it began with. No decision may run at the same time. It reports false if the units
// would be lost, although they have a right to an estimate.
func (t *Table) KeepEstimate(class Class, fingerprint uint64, units, now int64) bool {
	if class == (Class{}) || t.room.OnFull() != Estimate {
		return true
	}
	w := t.Get(fingerprint)
	return t.room.sketch.Add(class, fingerprint, min(units, leaky.TallyUnits(w)), now, max(leaky.TallyExpiry(w)-now, 0))
}

// WrongShare returns about what share of new keys the estimates refuse at once, under the rule where that is highest.
func (r *Room) WrongShare(now int64) float64 {
	if r.guests.Load() >= r.mostGuests() {
		return 1
	}
	return r.sketch.WrongShare(now)
}

// Estimates is the sketch of a room, as the owner of the tables sees it.
type Estimates struct{ sketch *sketch.Sketch }

// Estimates returns the room's sketch.
func (r *Room) Estimates() Estimates { return Estimates{&r.sketch} }

// Bytes returns the memory that they take. It is 0 if there are none.
func (e Estimates) Bytes() int64 { return e.sketch.Bytes() }

// Sweep frees those that have ended.
func (e Estimates) Sweep(now int64) { e.sketch.Sweep(now) }

// Purge forgets those of a day or more.
func (e Estimates) Purge() { e.sketch.Forget(long) }

// TakeChanged reports whether they have counted units since the last call.
func (e Estimates) TakeChanged() bool { return e.sketch.TakeChanged() }

// Encode writes them.
func (e Estimates) Encode(w io.Writer) error { return e.sketch.Encode(w) }

// Decode replaces them by those that Encode has written, in so many bytes. It adds shift to their instants.
func (e Estimates) Decode(r io.Reader, size, shift int64) error {
	return e.sketch.Decode(r, size, shift)
}
