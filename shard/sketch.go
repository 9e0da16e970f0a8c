package shard

import (
	"io"
	"iter"

	"weir/leaky"
	"weir/shard/internal/sketch"
)

// This file says which sheets of the sketch a check uses, and lets the owner of the tables keep them.

// SketchBytes is the most memory that the sketch takes for each count of the capacity: 16 bytes for its sheets, and
// 2 for its credits.
const SketchBytes = 18

// minSketchCounts is the capacity whose sketch all smaller rooms get, too.
const minSketchCounts = 1 << 16

// Class is what the sketch needs to know about the rule of a count. The zero Class gets no estimate.
type Class = sketch.Class

// UnknownRule is the class of a dropped count of one unit whose rule is unknown, as after a restart.
var UnknownRule = sketch.NewClass(sketch.Group{Family: 0xff}, 1, 1)

// sharedClass returns the class whose units count for the check beside those of its own, or the zero Class, which has no sheets.
func sharedClass(c *leaky.Check) Class {
	switch {
	case c.Rule.Kind() == leaky.Cooldown:
		return sketch.NewClass(sketch.Group{Family: familyOf(leaky.CooldownStart, c.Fingerprint)}, 1, 1)
	case c.Rule.Traits().OneTally() && leaky.Invented(c.Fingerprint):
		return UnknownRule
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
	limit, kind := c.Rule.Limit(), c.Rule.Traits()
	class := sketch.NewClass(groupOf(c), limit, limit*(1+kind.DebtWindows))
	if kind.NoRefund {
		return class.WithoutRefunds()
	}
	return class
}

// approximates reports whether the check counts by an estimate if it has no room.
func (r *Room) approximates(c *leaky.Check) bool { return r.OnFull() == Approximate && !c.Billed }

// hasGrids reports whether an action on the check's count concerns any sheet.
func (r *Room) hasGrids(action leaky.Action, c *leaky.Check) bool {
	if r.sketch.Has(groupOf(c)) || r.sketch.Has(sharedClass(c).Group) {
		return true
	}
	if action.GivesBack() {
		for range r.otherWindows(c) {
			return true
		}
	}
	return false
}

// otherWindows yields the further classes in which a refund or a reset must look for the check's units. If the key of a count
// has no window, those actions need not know the window under which the units were taken.
func (r *Room) otherWindows(c *leaky.Check) iter.Seq[Class] {
	if !c.Rule.Traits().RunsOn {
		return func(func(Class) bool) {}
	}
	return r.sketch.Siblings(classOf(c))
}

// ClassOf returns what [Table.KeepInSketch] needs to know about the check's count.
func (r *Room) ClassOf(c *leaky.Check) Class {
	if !r.approximates(c) {
		return Class{}
	}
	return classOf(c)
}

// KeepInSketch adds the units of a count that is one tally to the sketch, before the caller drops it and its inherited units.
// The units should leave out the estimate that the count began with, unless a refund or a reset has lowered that since. No
// decision may run at the same time. KeepInSketch reports false if the units would be lost, although they have a right to an
// estimate.
func (t *Table) KeepInSketch(class Class, fingerprint uint64, units, now int64) bool {
	if class == (Class{}) || t.room.OnFull() != Approximate {
		return true
	}
	if class == UnknownRule { // its cells cannot count as far as the unknown limit, so each key gets only one unit there
		if earlier, _ := t.room.sketch.Count(class, fingerprint, now, 0); earlier > 0 {
			return false
		}
	}
	w := t.Get(fingerprint)
	return t.room.sketch.Add(class, fingerprint, min(units, leaky.TallyUnits(w)), now, max(leaky.TallyExpiry(w)-now, 0))
}

// SketchErrors says for what share of new keys the estimates are far too high, and how many refunds they have forgotten.
type SketchErrors = sketch.Errors

// SketchErrors returns about how wrong the estimates are, under the rules where they are worst.
func (r *Room) SketchErrors(now int64) SketchErrors {
	wrong := r.sketch.Errors(now)
	if r.overflowSlots.Load() >= r.maxOverflowSlots() {
		wrong.Inflated = 1
		wrong.Exhausted = 1
	}
	return wrong
}

// Sketch is the sketch of a room, as the owner of the tables sees it.
type Sketch struct{ sketch *sketch.Sketch }

// Sketch returns the room's sketch.
func (r *Room) Sketch() Sketch { return Sketch{&r.sketch} }

// Bytes returns the memory that the sketch takes. It is 0 if there are no estimates.
func (s Sketch) Bytes() int64 { return s.sketch.Bytes() }

// Sweep frees the sheets whose units have all had their life.
func (s Sketch) Sweep(now int64) { s.sketch.Sweep(now) }

// Purge forgets the estimates whose windows or lives last about a day or more.
func (s Sketch) Purge() { s.sketch.Forget(longWindow) }

// TakeChanged reports whether the sketch has counted or given back units since the last call.
func (s Sketch) TakeChanged() bool { return s.sketch.TakeChanged() }

// Encode writes the sketch.
func (s Sketch) Encode(w io.Writer) error { return s.sketch.Encode(w) }

// Decode replaces the sketch by one that Encode has written, in size bytes. It adds shift to the instants of that sketch.
func (s Sketch) Decode(r io.Reader, size, shift int64) error {
	return s.sketch.Decode(r, size, shift)
}
