package limiter

import (
	"slices"
	"strconv"
	"time"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/limiter/engine"
	"weir/policy"
	"weir/policy/fastjson"
)

// appendFields adds the RateLimit header fields of the IETF draft, in the form that the
// policy chooses.
func (d *Decision) appendFields(form policy.RateLimitFields, plan *policy.Plan, results []txn.Outcome, refusal int) {
	shown := describable(plan, results, refusal)
	if form == policy.Fields06 && refusal < 0 { // This form cannot say that a limit is one of concurrent requests.
		shown = slices.DeleteFunc(shown, func(i int) bool { return plan.Checks[i].Rule.Traits().Tickets })
	}
	if len(shown) == 0 {
		return
	}
	if form == policy.Fields06 { // This form describes a single bucket.
		headroomOf := func(i int) headroom { return headroom{&plan.Checks[i].Rule, &results[i].Result} }
		i := slices.MinFunc(shown, func(a, b int) int { return compareHeadroom(headroomOf(a), headroomOf(b), true) })
		d.Headers = append(d.Headers,
			Header{"RateLimit-Limit", strconv.FormatInt(plan.Checks[i].Rule.Limit(), 10)},
			Header{"RateLimit-Remaining", strconv.FormatInt(results[i].Remaining, 10)},
			Header{"RateLimit-Reset", effectiveWindow(plan.Checks[i].Rule, results[i].Result)})
		return
	}
	remaining, wait := ";r=", ";t="
	if form == policy.Fields12 {
		remaining, wait = ";a=", ";w="
	}
	var policies, limits []byte
	for n, i := range shown {
		rule, name := plan.Checks[i].Rule, plan.Buckets[i].Quoted
		policies = append(fastjson.AppendComma(policies, n), name...)
		policies = strconv.AppendInt(append(policies, ";q="...), rule.Limit(), 10)
		slots := rule.Traits().Tickets // The time until a slot is free is unknown.
		if slots {
			policies = append(policies, `;qu="concurrent-requests"`...)
		} else if rule.Window()%time.Second == 0 { // The draft allows only whole seconds.
			policies = strconv.AppendInt(append(policies, ";w="...), int64(rule.Window()/time.Second), 10)
		}
		limits = append(fastjson.AppendComma(limits, n), name...)
		limits = strconv.AppendInt(append(limits, remaining...), results[i].Remaining, 10)
		if results[i].Remaining < rule.Limit() && !slots || !results[i].Allowed {
			limits = append(append(limits, wait...), effectiveWindow(rule, results[i].Result)...)
		}
	}
	d.Headers = append(d.Headers, Header{"RateLimit-Policy", string(policies)}, Header{"RateLimit", string(limits)})
}

// describable returns the indexes of the buckets that the fields describe. A refusal describes
// only the bucket that refuses, because a longer wait for another one would contradict
// Retry-After.
func describable(plan *policy.Plan, results []txn.Outcome, refusal int) (shown []int) {
	if refusal >= 0 {
		return []int{refusal}
	}
	for i, b := range plan.Buckets[:len(results)] {
		if isDescribable(b, &plan.Checks[i], &results[i]) {
			shown = append(shown, i)
		}
	}
	return shown
}

// isDescribable reports whether the headers of an allowed request may describe the bucket. A bucket that is keyed by an e-mail
// address would reveal what other callers did with that address.
func isDescribable(b *policy.Bucket, c *leaky.Check, o *txn.Outcome) bool {
	return o.Computed() && !c.Shadow && !slices.Contains(b.Parts(), policy.KeyEmail)
}

// moreAfter returns the whole seconds until the bucket admits one unit more than now, or 0
// if it is empty. In a refusal it agrees with Retry-After.
func moreAfter(rule leaky.Rule, res leaky.Result) string {
	if !res.Allowed {
		return ceilMillis(engine.RetryAfter(rule, res)).wholeSeconds()
	}
	if after := rule.MoreAfter(res); after > 0 {
		return ceilMillis(after).wholeSeconds()
	}
	return "0"
}

// effectiveWindow returns the whole seconds over which a client may spread the remaining units. All the drafts ask that remaining
// units divided by this time do not exceed the rate of a bucket that drains.
func effectiveWindow(rule leaky.Rule, res leaky.Result) string {
	hasUnits := res.Allowed && res.Remaining > 0
	if !hasUnits || !rule.Traits().Drains {
		return moreAfter(rule, res)
	}
	return ceilMillis(min(time.Duration(res.Remaining)*rule.Interval(), rule.Window())).wholeSeconds()
}
