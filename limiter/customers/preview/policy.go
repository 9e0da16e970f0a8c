package preview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"weir/internal/english"
	"weir/internal/fair"
	"weir/internal/records/override"
	"weir/limiter/engine"
	"weir/policy"
)

// OfPolicy returns what loading a policy would do now. It changes nothing.
func (v *Previewer) OfPolicy(ctx context.Context, p *policy.Policy) *Effect {
	c := v.newComparison(v.engine.NewListReader(ctx, v.engine.Backlogs()...))
	c.next = world{p.After(c.world.policy), c.world.overrides}
	for _, r := range c.next.policy.Refills() {
		c.effect.Refills = append(c.effect.Refills, Refill(r))
	}
	if inert := v.findInert(c.Now, p, c.world.policy); inert.Count > 0 {
		c.effect.Inert = &inert
	}
	c.effect.Warnings = append(c.effect.Warnings, p.OffWarnings()...)
	edited := c.comparePlans()
	c.listEdits(sync.OnceValue(func() map[engine.Trial]engine.Seen { return v.engine.Trials(ctx) }))
	c.compareCalendars()
	if len(edited) > 0 {
		c.compare(c.named(func(b *policy.Bucket) bool { return slices.Contains(edited, b) }))
		c.compare(engine.Only(c.unnamed(edited), c.hasAnswer))
	}
	return c.finish()
}

// hasAnswer reports whether a counter shows if the next world refuses. A partial counter has no count, so it shows that only if
// the next limit is a ban.
func (c *comparison) hasAnswer(k *counter) bool {
	if !k.partial {
		return true
	}
	_, after := c.limitsOf(k.Bucket, k.claim(), k.subjects)
	return after.bans()
}

// comparePlans returns the buckets of the world in force that the next policy edits. It notes those that become
// stricter for customers whom weir cannot list.
func (c *comparison) comparePlans() (edited []*policy.Bucket) {
	plans := c.overriddenPlans()
	for _, b := range BucketsOf(c.world.policy) {
		if c.comparePlansOf(b, c.successor(b), plans) {
			edited = append(edited, b)
		}
	}
	return edited
}

// overriddenPlans returns the different plans that overrides set, if a policy has namespaces. Whether a bucket skips one of
// them also depends on the other buckets of its file.
func (c *comparison) overriddenPlans() [][]string {
	if !c.world.policy.HasNamespaces() && !c.next.policy.HasNamespaces() {
		return nil
	}
	plans := make(map[string][]string)
	subjects := 0
	for _, terms := range c.engine.Overrides.All(c.Now.UnixNano()) {
		subjects++
		fair.Yield(subjects)
		for _, o := range terms.Overrides() {
			plans[strings.Join(o.Flags, " ")] = o.Flags
		}
	}
	return slices.Collect(maps.Values(plans))
}

// comparePlansOf reports whether an edit changes a bucket for any plan. It compares the ordinary limit, the limit of each flag,
// and which of the overridden plans the bucket skips. It also notes a stricter limit whose effect is unknown.
func (c *comparison) comparePlansOf(b, next *policy.Bucket, overridden [][]string) (isEdited bool) {
	if next == nil {
		return true
	}
	skipsDiffer := func(plan []string) bool { return b.SkipsPlan(plan) != next.SkipsPlan(plan) }
	isEdited = len(b.Flags) > 0 && slices.ContainsFunc(overridden, skipsDiffer)
	flags := []string{""}
	for _, f := range slices.Concat(b.Flags, next.Flags) {
		flags = append(flags, f.Flag)
	}
	cause := ""
	for _, flag := range flags {
		before := c.world.limitOf(b, claimOf(b, flag), nil)
		after := c.next.limitOf(next, claimOf(next, flag), nil)
		isEdited = isEdited || before != after || hasFlag(b, flag) != hasFlag(next, flag)
		if cause == "" && after.isStricter(&before) {
			cause = c.whyUnknown(b, flag, &before, &after)
		}
	}
	if cause == "" && isEdited && !c.listsAll(b) {
		cause = c.describeStricterOverrides(b, flags)
	}
	if cause != "" {
		c.leaveUnchecked(b.Name, cause)
	}
	return isEdited || !c.keepsCounts(b)
}

// describeStricterOverrides describes how an edit tightens the limits of customers with overrides, or returns "". Even a higher
// limit can do that, because an override takes its window and the ratio of its burst from the policy.
func (c *comparison) describeStricterOverrides(b *policy.Bucket, flags []string) string {
	var found Finding
	subjects := 0
	for s := range c.engine.Overrides.All(c.Now.UnixNano()) {
		subjects++
		fair.Yield(subjects)
		if c.Err() != nil {
			break
		}
		if !countsBy(b, s.Param) {
			continue
		}
		for _, flag := range flags {
			before := c.world.limitOf(b, claimOf(b, flag), []override.Subject{s})
			next := c.successor(b)
			after := c.next.limitOf(next, claimOf(next, flag), []override.Subject{s})
			if after.isStricter(&before) {
				found.Add(1, Flaw{s.String(), describeTightening(flag, &before, &after)})
				break
			}
		}
	}
	if found.Count == 0 {
		return ""
	}
	first := found.First[0]
	return fmt.Sprintf("it becomes stricter for %s with an override; for %s, %s", english.Plural(int64(found.Count), "customer"), first.Override, first.Cause)
}

// whyUnknown describes a stricter limit, and says why weir cannot find all customers whom it refuses. It returns "" if weir can.
func (c *comparison) whyUnknown(b *policy.Bucket, flag string, before, after *limit) string {
	change := describeTightening(flag, before, after)
	asksMore := func(r *policy.Route) bool { return costOf(r, b) > 1 }
	switch {
	case !b.Report:
		return change + ", and the bucket is not reported"
	case !c.listsAll(b):
		from := utc(c.engine.UnlistedUntil(b, c.Now))
		return change + ", and customers without a request since report was added are not listed; it can be checked from " + from
	case flag != "" && !hasFlag(b, flag):
		return change + ", and weir has not noted which requests bring that plan"
	case flag == "" && slices.Contains(b.Parts(), policy.KeyCaller):
		return change + ", and callers without an account are not reported"
	case after.bans():
		return change + ", which also refuses customers without a count"
	case slices.ContainsFunc(routesCountingIn(c.next.policy, c.successor(b)), asksMore):
		return change + ", and routes ask it for more than one unit"
	}
	return ""
}

func describeTightening(flag string, before, after *limit) string {
	if !before.enforced {
		return "it becomes enforced"
	}
	whose := "the limit"
	if flag != "" {
		whose += " of " + flag
	}
	was, is := before.state(content{}), after.state(content{})
	if was == is {
		return fmt.Sprintf("the burst of %s falls from %d to %d", whose, before.Rule.Limit(), after.Rule.Limit())
	}
	return fmt.Sprintf("%s goes from %s to %s", whose, was, is)
}

// compareCalendars warns of each running period whose end an edit of its calendar would move.
func (c *comparison) compareCalendars() {
	next := c.next.policy
	next = next.WithCalendars(next.Calendars().Adopt(next.Periods(), nil, false, c.Now))
	for _, b := range c.world.policy.Buckets {
		if b.Period.IsZero() || !c.keepsCounts(b) {
			continue
		}
		was, is := c.world.policy.PeriodEnd(b, 0, c.Now), next.PeriodEnd(c.successor(b), 0, c.Now)
		when := "early"
		if is.After(was) {
			when = "later"
		}
		if !is.Equal(was) {
			c.effect.Warnings = append(c.effect.Warnings, fmt.Sprintf("%s: the running period would end %s, at %s instead of %s", b.Name, when, utc(is), utc(was)))
		}
	}
}

// invalidates is leaveUnchecked for an edit after which requests may be invalid, so that the API fails them.
func (c *comparison) invalidates(name, cause string) {
	c.leaveUnchecked(name, cause)
	c.effect.Invalid = appendNew(c.effect.Invalid, name+": "+cause)
}

// leaveUnchecked notes in [Effect].Unchecked an edit that may refuse customers whom weir cannot find.
func (c *comparison) leaveUnchecked(bucket, cause string) {
	c.effect.Unchecked = appendNew(c.effect.Unchecked, bucket+": "+cause)
}
