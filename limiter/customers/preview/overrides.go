package preview

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/english"
	"weir/internal/fair"
	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// OfOverrides returns what setting overrides would do now, and changes nothing. They must be valid, and have the times that they
// would be stored with. If the list has a single override, the effect also describes its customer.
func (v *Previewer) OfOverrides(ctx context.Context, list []override.Override) *Effect {
	c := v.newComparison(v.engine.NewReader(ctx))
	c.next = world{c.world.policy, v.Overrides.Draft(c.Now.UnixNano())}
	c.single = len(list) == 1
	var changed []*override.Override
	rowBytes := 0
	for i := range list {
		o := &list[i]
		stored := c.world.find(o.Subject, o.Name)
		isChanged := stored == nil || !stored.At.Equal(o.At) || stored.Reason != o.Reason || !slices.Equal(stored.Flags, o.Flags)
		if isChanged || c.single {
			c.next.overrides.Set(o)
			changed = append(changed, o)
		}
		const maxRowBytes = 2 << 20 // This keeps the answer small even if the overrides are large.
		if isChanged && len(c.effect.Rows) < MaxRows && rowBytes < maxRowBytes {
			row := Row{Index: i, Override: Describe(o.Subject, o.Name), Before: summarize(v, stored), After: summarize(v, o)}
			rowBytes += len(row.Override) + len(row.Before) + len(row.After)
			c.effect.Rows = append(c.effect.Rows, row)
		}
	}
	precedence := newPrecedence(c.next, true)
	warn := func(text string) { c.effect.Warnings = appendNew(c.effect.Warnings, text) }
	buckets := BucketsOf(c.world.policy)
	for _, o := range changed {
		precedence.warn(o, warn)
		warnOfUnreached(o, buckets, warn)
	}
	c.compareOverrides(precedence)
	e := c.finish()
	if c.single {
		e.Warnings = append(e.Warnings, warnOfReturns(&list[0], e.Changes)...)
	}
	return e
}

// OfRemoval returns what removing an override would do to its customer now, and changes nothing.
func (v *Previewer) OfRemoval(ctx context.Context, s override.Subject, name string) *Effect {
	c := v.newComparison(v.engine.NewReader(ctx))
	c.next = world{c.world.policy, v.Overrides.Draft(c.Now.UnixNano())}
	c.single = true
	c.next.overrides.Delete(s, name)
	c.compareOverrides(newPrecedence(c.next, true))
	return c.finish()
}

// find returns an override of the world, or nil.
func (w world) find(s override.Subject, name string) *override.Override {
	for _, o := range w.overrides.Terms(s).Overrides() {
		if o.Name == name {
			return &o
		}
	}
	return nil
}

// compareOverrides compares the counters and the overruled parts of the subjects whose overrides change.
func (c *comparison) compareOverrides(precedence *Precedence) {
	c.thorough = c.single
	differs := func(b *policy.Bucket, s override.Subject) bool {
		return c.single || c.mayDiffer(b, []override.Subject{s})
	}
	c.compare(c.ofChanged(c.next.overrides, differs))
	c.noteUnnamed()
	c.noteApplications()
	c.noteRivals()
	var overruled Finding
	earlier := newPrecedence(c.world, true)
	for s := range c.next.overrides.Changed() {
		for _, o := range c.next.overrides.Terms(s).Overrides() {
			causes := precedence.Overruled(&o)
			if stored := c.world.find(s, o.Name); stored != nil && len(causes) > 0 {
				known := earlier.Overruled(stored)
				causes = slices.DeleteFunc(causes, func(cause string) bool { return slices.Contains(known, cause) })
			}
			if len(causes) > 0 {
				overruled.Add(1, Flaw{Describe(s, o.Name), causes[0]})
			}
		}
	}
	if overruled.Count > 0 {
		c.effect.Overruled = &overruled
	}
}

// noteUnnamed names the reported buckets in which a change may lock out customers whose counts have no names.
func (c *comparison) noteUnnamed() {
	for _, b := range c.world.policy.Buckets {
		if !b.Report || engine.HasPlainKey(b) {
			continue
		}
		namesNobody := c.totalsOf(b.Name).lockedOut.count() == 0
		listsAll := c.listsAll(b)
		hasVisitors := slices.Contains(b.Parts(), policy.KeyCaller)
		for s := range c.next.overrides.Changed() {
			if !countsBy(b, s.Param) {
				continue
			}
			before, after := c.limitsOf(b, claimOf(b), []override.Subject{s})
			switch {
			case !after.isStricter(&before):
			case after.bans():
				if namesNobody {
					c.leaveUnchecked(b.Name, "a limit falls to 0, which also refuses customers without a count")
				}
			case !listsAll:
				c.leaveUnchecked(b.Name, "a limit is lowered, and customers without a request since report was added are not listed")
			case hasVisitors && s.Param != "":
				c.leaveUnchecked(b.Name, "a limit is lowered, and callers without an account are not reported")
			}
		}
	}
}

// noteApplications notes the buckets in which a change may lock out an account's applications, whose counts weir can list only
// with report. Most accounts have no applications. So for a single customer, it only notes that a count is unknown.
func (c *comparison) noteApplications() {
	for _, b := range BucketsOf(c.world.policy) {
		isByCallerAlone := len(b.Parts()) == 1 && b.Parts()[0] == policy.KeyCaller
		if b.Report || !isByCallerAlone {
			continue
		}
		for s := range c.next.overrides.Changed() {
			before, after := c.limitsOf(b, claimOf(b), []override.Subject{s})
			switch {
			case !after.isStricter(&before):
			case after.bans(): // A ban refuses at any count, so its effect is known.
			case before.canRefuse() && after.admitsSoon():
			case c.single:
				c.unknown = true
			default:
				c.leaveUnchecked(b.Name, "a limit is lowered, and weir cannot list the bearer tokens of applications")
			}
		}
	}
}

// noteRivals names the buckets in which a change uncovers or overrules the override of a rival, which is another subject in the
// same key. weir does not know which subjects occur together until they have a name, so it tries the pairs.
func (c *comparison) noteRivals() {
	const mostPairs = 100_000 // This bounds all buckets together. A million would take most of a second.
	pairs := 0
	for _, b := range c.world.policy.Buckets {
		isNamed := func(text string) bool { return strings.HasPrefix(text, b.Name+":") }
		if c.totalsOf(b.Name).lockedOut.count() > 0 || slices.ContainsFunc(c.effect.Unchecked, isNamed) {
			continue
		}
		listsAll := c.listsAll(b)
		hasVisitors := slices.Contains(b.Parts(), policy.KeyCaller)
		for s, rival := range c.rivalsIn(b) {
			pairs++
			fair.Yield(pairs)
			if pairs > mostPairs {
				c.leaveUnchecked(b.Name, "too many overrides of different parts of the key could meet in a request")
				break
			}
			before, after := c.limitsOf(b, claimOf(b), []override.Subject{s, rival})
			mayBeVisitor := hasVisitors && s.Param != "" && rival.Param != ""
			mayBeUnlisted := !listsAll || after.bans() || mayBeVisitor
			if mayBeUnlisted && after.isStricter(&before) {
				c.leaveUnchecked(b.Name, "a limit may fall where a request also has the override of another part of the key")
				break
			}
		}
	}
}

// rivalsIn yields each changed subject of a bucket with each subject of another part of its key that has overrides.
func (c *comparison) rivalsIn(b *policy.Bucket) iter.Seq2[override.Subject, override.Subject] {
	return func(yield func(s, rival override.Subject) bool) {
		for _, param := range b.Subjects() {
			changed := slices.DeleteFunc(slices.Collect(c.next.overrides.Changed()), func(s override.Subject) bool {
				return s.Param == param || !countsBy(b, s.Param)
			})
			if len(changed) == 0 {
				continue
			}
			for terms := range c.next.overrides.OfParam(param) {
				rival := terms.Overrides()[0].Subject
				for _, s := range changed {
					if !yield(s, rival) {
						return
					}
				}
			}
		}
	}
}

// warnOfUnreached reports the buckets that have the plan of an override, but not its subject in their keys. The text names no
// subject, so that the overrides of a list yield equal texts, which the effect shows only once.
func warnOfUnreached(o *override.Override, buckets []*policy.Bucket, report func(string)) {
	var unreached []string
	for _, b := range buckets {
		if hasFlag(b, o.Flags...) && !countsBy(b, o.Subject.Param) {
			unreached = append(unreached, b.Name)
		}
	}
	if len(unreached) == 0 {
		return
	}
	lack, part := "key lacks", "account"
	if len(unreached) > 1 {
		lack = "keys lack"
	}
	if o.Subject.Param != "" {
		part = "params." + o.Subject.Param
	}
	report(fmt.Sprintf("the plan does not apply in %s, whose %s %s; send the plan with each request, or add %[3]s to the key",
		english.List(unreached, "and"), lack, part))
}

// warnOfReturns returns a warning for each extra that outlasts the running period, and so is granted again in the next one.
func warnOfReturns(o *override.Override, changes []Change) (warnings []string) {
	for _, bucket := range slices.Sorted(maps.Keys(o.Extra)) {
		i := slices.IndexFunc(changes, func(c Change) bool { return c.Bucket == bucket && !c.Ends.IsZero() })
		if i < 0 {
			continue
		}
		if ends := changes[i].Ends; o.Until.IsZero() || o.Until.After(ends) {
			warnings = append(warnings, fmt.Sprintf("the extra in %s is granted again in each period, next at %s; for a single top-up, end it at %s",
				bucket, utc(ends), override.PeriodEnd))
		}
	}
	return warnings
}

func utc(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
