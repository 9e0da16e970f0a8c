package shard

import (
	"io"
	"iter"

	"weir/leaky"
	"weir/shard/internal/sketch"
)

// This file maps checks to the grids of the sketch. It also has the methods by which the owner of the tables sweeps and saves the
// sketch.

// SketchBytes is the most memory that the sketch takes for each count of the capacity: 16 bytes for its grids, and
// 2 for its credits.
const SketchBytes = 18

// minSketchCounts is the least capacity for which a sketch is sized. Smaller rooms get a sketch of that size, too.
const minSketchCounts = 1 << 16

// Class is what the sketch needs to know about the rule of a count. The zero Class gets no approximate count.
type Class = sketch.Class

// UnknownRule is the class of a dropped count of one unit whose rule is unknown, as after a restart.
var UnknownRule = sketch.NewClass(sketch.Group{Family: 0xff}, 1, 1)

// sharedClass returns a second class whose units also count for the check. A cooldown must see the waits that a CooldownStart has
// begun, and an invented counter the units that were dropped under an unknown rule. For other checks it returns the zero Class,
// which has no grids.
func sharedClass(c *leaky.Check) Class {
	switch {
	case c.Rule.Kind() == leaky.Cooldown:
		return sketch.NewClass(sketch.Group{Family: familyOf(leaky.CooldownStart, c.Fingerprint)}, 1, 1)
	case c.Rule.Traits().OneTally() && leaky.Invented(c.Fingerprint):
		return UnknownRule
	}
	return Class{}
}

// familyOf returns the sketch's family for a count. Each kind has one for accounts and one for invented keys, so that a flood of
// either leaves the other alone. Files hold the result.
func familyOf(kind leaky.Kind, fingerprint uint64) uint8 {
	return uint8(kind)<<1 | uint8(fingerprint&1)
}

func groupOf(c *leaky.Check) sketch.Group {
	window := c.Rule.Window()
	if c.Rule.Kind() == leaky.CooldownStart { // A cooldown with any window may ask for this wait.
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

// approximates reports whether the check gets an approximate count if it finds no capacity.
func (r *Room) approximates(c *leaky.Check) bool { return r.OnFull() == Approximate && !c.Billed }

// hasGrids reports whether an action on the check's count concerns any grid.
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

// otherWindows yields the further classes in which a refund or a reset must look for the check's units. They exist only for kinds
// whose keys have no window, because these actions then need not bring the window under which the units were taken.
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

// KeepInSketch adds the units of a count that is one tally to the sketch, so that dropping the count does not lift its limit.
// Call it before dropping the count and its inherited units. units should leave out the approximate units that the count began
// with, unless a refund or a reset has lowered those since. No decision may run at the same time. KeepInSketch reports false if
// the count should be approximated, but the sketch cannot keep its units.
func (t *Table) KeepInSketch(class Class, fingerprint uint64, units, now int64) bool {
	if class == (Class{}) || t.room.OnFull() != Approximate {
		return true
	}
	// The cells of this class cannot count up to the unknown limit, so each key gets only one unit there.
	if class == UnknownRule {
		if earlier, _ := t.room.sketch.Count(class, fingerprint, now, 0); earlier > 0 {
			return false
		}
	}
	w := t.Get(fingerprint)
	return t.room.sketch.Add(class, fingerprint, min(units, leaky.TallyUnits(w)), now, max(leaky.TallyExpiry(w)-now, 0))
}

// SketchErrors says for what fraction of new keys the approximate counts are far too high, and how many refunds the sketch has
// forgotten.
type SketchErrors = sketch.Errors

// SketchErrors measures the errors of the approximate counts, under the rules where they are worst.
func (r *Room) SketchErrors(now int64) SketchErrors {
	wrong := r.sketch.Errors(now)
	if r.overflowSlots.Load() >= r.maxOverflowSlots() {
		wrong.Inflated = 1
		wrong.Exhausted = 1
	}
	return wrong
}

// Sketch holds the approximate counts of a room. The owner of the tables uses it to sweep, save and load them.
type Sketch struct{ sketch *sketch.Sketch }

// Sketch returns the room's sketch.
func (r *Room) Sketch() Sketch { return Sketch{&r.sketch} }

// Bytes returns the memory that the sketch takes. It is 0 if there are no approximate counts.
func (s Sketch) Bytes() int64 { return s.sketch.Bytes() }

// Sweep frees the grids whose units have all expired.
func (s Sketch) Sweep(now int64) { s.sketch.Sweep(now) }

// Purge forgets the approximate counts whose windows or lives last about a day or more.
func (s Sketch) Purge() { s.sketch.Forget(longWindow) }

// TakeChanged reports whether the sketch has counted or given back units since the last call.
func (s Sketch) TakeChanged() bool { return s.sketch.TakeChanged() }

// Encode writes the sketch.
func (s Sketch) Encode(w io.Writer) error { return s.sketch.Encode(w) }

// Decode replaces the sketch by the output of Encode, which takes size bytes. It adds shift to the instants of that sketch.
func (s Sketch) Decode(r io.Reader, size, shift int64) error {
	return s.sketch.Decode(r, size, shift)
}
