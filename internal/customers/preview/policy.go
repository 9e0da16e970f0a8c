package preview

import (
	"context"
	"fmt"
	"slices"

	"weir/policy"
)

// OfPolicy returns what loading a policy would do now. It changes nothing.
func (v *Previewer) OfPolicy(ctx context.Context, p *policy.Policy) *Effect {
	c := v.newComparison(ctx)
	c.next = world{p.After(c.world.policy), c.world.overrides}
	for _, r := range c.next.policy.Refills() {
		c.effect.Anew = append(c.effect.Anew, Anew(r))
	}
	if inert := v.findInert(c.Now, p, c.world.policy); inert.Count > 0 {
		c.effect.Inert = &inert
	}
	edited := c.comparePlans()
	c.compareOperations()
	if len(edited) > 0 {
		c.compare(c.named(func(b *policy.Bucket) bool { return slices.Contains(edited, b) }))
		c.compare(c.unnamed(edited))
	}
	return c.finish()
}

// comparePlans returns the buckets of the world in force that the next policy edits. It notes those that become
// stricter for customers whom weir cannot list.
func (c *comparison) comparePlans() (edited []*policy.Bucket) {
	for _, b := range BucketsOf(c.world.policy) {
		if c.comparePlansOf(b, c.successor(b)) {
			edited = append(edited, b)
		}
	}
	for _, b := range BucketsOf(c.next.policy) {
		if _, existed := c.world.policy.BucketOrGlobal(b.Name); existed {
			continue
		}
		if ordinary := c.next.limitOf(b, claimOf(b), nil); ordinary.bans() {
			c.leaveUnchecked(b.Name, "it is new, and its limit is 0")
		}
	}
	return edited
}

// comparePlansOf compares the ordinary limit of a bucket and that of each flag, and reports whether anything differs.
func (c *comparison) comparePlansOf(b, next *policy.Bucket) (isEdited bool) {
	if next == nil {
		return true
	}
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
			cause = whyUnlisted(b, flag, describeTightening(flag, &before, &after))
		}
	}
	if cause != "" {
		c.leaveUnchecked(b.Name, cause)
	}
	return isEdited || !c.keepsCounts(b)
}

// whyUnlisted adds to the description of a change why weir cannot list all whom it concerns. It returns "" if weir can.
func whyUnlisted(b *policy.Bucket, flag, change string) string {
	switch {
	case !b.Report:
		return change + ", and the bucket is not reported"
	case flag != "" && !hasFlag(b, flag):
		return change + ", and weir has not noted which requests bring that flag"
	case flag == "" && slices.Contains(b.Parts(), policy.KeyCaller):
		return change + ", and callers without an account are not reported"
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

// compareOperations notes the rules of operations that become stricter. Their keys are never known.
func (c *comparison) compareOperations() {
	limitOf := func(p *policy.Policy, r *policy.OperationRule) limit {
		own := policy.CustomerLimit{Rule: r.Rule, Limit: r.Rule.Limit(), Window: r.Window()}
		return limit{CustomerLimit: own, enforced: !p.Switches.TurnOff(r) && !p.TestMode}
	}
	former := make(map[string]limit)
	for _, r := range c.world.policy.OperationRules {
		former[r.Label] = limitOf(c.world.policy, r)
	}
	for _, r := range c.next.policy.OperationRules {
		before, existed := former[r.Label]
		after := limitOf(c.next.policy, r)
		if existed && after.isStricter(&before) {
			c.leaveUnchecked(r.Label, describeTightening("", &before, &after)+", and operations are not reported")
		}
	}
}

func (c *comparison) leaveUnchecked(bucket, cause string) {
	c.effect.Unchecked = appendNew(c.effect.Unchecked, bucket+": "+cause)
}
