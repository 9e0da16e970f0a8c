package limiter

import (
	"context"
	"slices"
	"time"

	"weir/cluster"
	"weir/leaky"
	"weir/policy"
)

// DescriptorDecision is the answer about a request that a gateway has described.
type DescriptorDecision struct {
	Allowed  bool
	Degraded bool               // a failure in the cluster may have made the answer less exact
	Results  []DescriptorResult // one for each descriptor, in order
}

// DescriptorResult is what the bucket of a descriptor answered. Without a bucket it is allowed.
// A result of a shadow or quota rule can be refused although the request is allowed.
type DescriptorResult struct {
	policy.DescriptorPlan
	leaky.Result
}

// IsShadow reports whether the descriptor's limit refuses nothing.
func (r *DescriptorResult) IsShadow() bool { return r.Rule != nil && r.Rule.Shadow }

// IsQuota reports whether the descriptor's limit refuses only together with all others of its kind.
func (r *DescriptorResult) IsQuota() bool { return r.Counts() && r.Rule != nil && r.Rule.Quota }

// Over reports whether the descriptor is over a limit that is enforced.
func (r *DescriptorResult) Over() bool { return !r.Allowed && !r.IsShadow() }

// DecideDescriptors decides a request by the rules of a domain.
//
// Refunds and charges come first, and apply whatever the decision is. A charge refuses the request
// if it leaves a debt. Then the takes spend their hits, unless the request is refused.
func (l *Limiter) DecideDescriptors(ctx context.Context, domain string, descriptors []policy.Descriptor) DescriptorDecision {
	c := descriptorCall{cluster: l.cluster, policy: l.inForce.Load(), descriptors: descriptors}
	c.Results = make([]DescriptorResult, len(descriptors))
	for i, plan := range c.policy.PlanDescriptors(l.keys, domain, descriptors) {
		c.Results[i].DescriptorPlan, c.Results[i].Allowed = plan, true
	}
	c.apply(ctx, leaky.Refund, c.with(leaky.Refund))
	c.apply(ctx, leaky.Charge, c.with(leaky.Charge))
	takes := c.with(leaky.Take)
	if !c.allows() || slices.ContainsFunc(takes.indexes, c.hasQuota) { // the cluster knows no quota rules
		c.apply(ctx, leaky.Peek, takes)
	}
	if c.allows() {
		c.apply(ctx, leaky.Take, takes)
	}
	c.Allowed = c.allows()
	c.count()
	return c.DescriptorDecision
}

// descriptorCall is one call of DecideDescriptors.
type descriptorCall struct {
	DescriptorDecision
	cluster     *cluster.Cluster
	policy      *inForce
	descriptors []policy.Descriptor
}

// with returns the checks of the descriptors with that action.
func (c *descriptorCall) with(action leaky.Action) (g grouping) {
	for i := range c.Results {
		if r := &c.Results[i]; r.Counts() && c.descriptors[i].Action == action {
			check := r.Check
			check.Shadow = r.IsShadow() || r.IsQuota()
			g.add(check, i)
		}
	}
	return g
}

func (c *descriptorCall) hasQuota(indexes []int) bool {
	return slices.ContainsFunc(indexes, func(i int) bool { return c.Results[i].IsQuota() })
}

// apply has the cluster apply the action to the checks, and keeps the results.
func (c *descriptorCall) apply(ctx context.Context, action leaky.Action, checks grouping) {
	if len(checks.groups) == 0 {
		return
	}
	var groups []cluster.GroupResult
	options := c.policy.options(action)
	options.ChargeAside = action == leaky.Charge
	options.MoreFollows = action != leaky.Take && slices.ContainsFunc(c.descriptors, func(d policy.Descriptor) bool { return d.Action != action })
	if action == leaky.Take {
		groups, _ = c.cluster.TakeAll(ctx, new(cluster.Memory), checks.groups, options)
	} else {
		groups = c.cluster.Decide(ctx, checks.groups, options)
	}
	for n, g := range groups {
		for j, i := range checks.indexes[n] {
			r := &c.Results[i]
			if j < len(g.Results) {
				r.Result = g.Results[j]
			} else {
				r.Result = c.undecided(&r.Check, action)
			}
			c.Degraded = c.Degraded || g.Degraded || r.NoRoom
			r.conclude(action, c.policy.OnFull)
		}
	}
}

// undecided returns the result of a check that no node has decided.
func (c *descriptorCall) undecided(check *leaky.Check, action leaky.Action) leaky.Result {
	switch {
	case action != leaky.Charge:
		return answerForPolicy(check, action, c.policy.OnUnreachable)
	case c.policy.OnUnreachable == policy.UnreachableRefuse:
		return uncomputed()
	}
	return check.Rule.Balance(check.Rule.Charge(0, 0, check.Cost), 0)
}

// conclude turns the result of the bucket into that of the descriptor.
func (r *DescriptorResult) conclude(action leaky.Action, onFull policy.OnFull) {
	rule, hits := r.Check.Rule, r.Check.Cost
	switch {
	case r.NoRoom && onFull == policy.FullRefuse:
		r.Result = uncomputed()
	case r.ShadowRefused:
		r.Allowed = false
	case action == leaky.Charge && r.Allowed && rule.Owes(r.Result):
		r.Allowed = false
		// The client may repeat its request. With room for one hit only, it would be charged
		// and refused again, for ever.
		if hits > 1 && hits <= rule.Limit() {
			r.RetryAfter += time.Duration(hits-1) * rule.Interval()
		}
	}
	if !r.Allowed {
		r.Remaining, r.RetryAfter = 0, retryAfter(rule, r.Result)
	}
}

// count adds the results to the counters of their rules.
func (c *descriptorCall) count() {
	for i := range c.Results {
		if r := &c.Results[i]; r.Rule != nil && c.descriptors[i].Action != leaky.Refund {
			r.ShadowRefused = !r.Allowed && r.IsShadow()
			c.policy.descriptors[r.Rule.Bucket].add(r.Result)
		}
	}
}

// allows reports whether the results so far allow the request.
func (d *DescriptorDecision) allows() bool { return d.refusal() == nil }

// refusal returns the result that keeps the request waiting longest, or nil if the request is allowed.
// Quota rules refuse only together, until the first of them has room again.
func (d *DescriptorDecision) refusal() *DescriptorResult {
	var longest, quota *DescriptorResult
	quotaLeft := false
	for i := range d.Results {
		switch r := &d.Results[i]; {
		case !r.Over():
			quotaLeft = quotaLeft || r.IsQuota()
		case r.IsQuota() && (quota == nil || r.RetryAfter < quota.RetryAfter):
			quota = r
		case !r.IsQuota() && (longest == nil || r.RetryAfter > longest.RetryAfter):
			longest = r
		}
	}
	if quota != nil && !quotaLeft && (longest == nil || quota.RetryAfter > longest.RetryAfter) {
		return quota
	}
	return longest
}

// scarcest returns the allowed result of an enforced limit with the fewest hits left, or nil.
func (d *DescriptorDecision) scarcest() (found *DescriptorResult) {
	for i := range d.Results {
		if r := &d.Results[i]; r.Counts() && r.Allowed && !r.IsShadow() && (found == nil || r.Remaining < found.Remaining) {
			found = r
		}
	}
	return found
}

// DescriptorHeaders returns the headers for the client. They describe the limit that refuses, or else
// the limit with the fewest hits left.
func (l *Limiter) DescriptorHeaders(d *DescriptorDecision) (headers []Header) {
	r := d.refusal()
	if r != nil {
		headers = []Header{{"Retry-After", ceilMillis(r.RetryAfter).wholeSeconds()}, {"X-RateLimit-Scope", policy.ScopeUser.String()}}
	} else if r = d.scarcest(); r == nil {
		return nil
	}
	return l.stateHeaders(headers, &Result{Limit: r.Check.Rule.Limit(), Result: r.Result})
}
