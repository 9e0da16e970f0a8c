package limiter

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"weir/cluster"
	"weir/internal/fastjson"
	"weir/leaky"
	"weir/policy"
)

// Checks asks about limits that the caller brings along. The zero value is ready to use, and
// its memory serves one call after another.
type Checks struct {
	Action leaky.Action // default: take
	Limits []policy.Limit
	Each   bool // decide every limit for itself; default: take all or nothing

	Degraded bool   // a failure in the cluster may have made the answer less exact
	Reason   Reason // why a limit refuses; [ReasonBucket] if that is one of several reasons

	checks   []leaky.Check  // by partition; one for each bucket unless Each is set
	results  []leaky.Result // of these
	at       []int          // for each limit, the index of its check
	groups   [][]leaky.Check
	unmerged []leaky.Check // one for each limit
	order    []int         // of the limits, by bucket
	memory   cluster.Memory
}

// Check applies the action to the limits. A take spends from all limits or from none, unless c.Each
// is set. If a limit is invalid, Check changes nothing and returns a *[policy.FieldError].
func (l *Limiter) Check(ctx context.Context, c *Checks) error {
	if err := c.plan(l.keys); err != nil {
		return err
	}
	p := l.inForce.Load()
	action := c.Action
	if action.Takes() && !c.Takes() {
		action = leaky.Peek
	}
	if action.Takes() && !c.Each {
		groups, taken := l.cluster.TakeAll(ctx, &c.memory, c.groups, p.options(action))
		if !taken {
			action = leaky.Peek
		}
		c.keep(p, action, groups)
	} else {
		c.keep(p, action, l.cluster.DecideInto(ctx, &c.memory, c.groups, p.options(action)))
	}
	for i, at := range c.at {
		if c.Action.Takes() && c.Limits[i].Cost > 0 {
			l.checks.add(c.results[at])
		}
	}
	return nil
}

// EachCheck calls f with the bucket of each limit, after [Limiter.Check].
func (c *Checks) EachCheck(f func(key string, check *leaky.Check)) {
	for i, at := range c.at {
		f(c.Limits[i].Key, &c.checks[at])
	}
}

// inList returns the error of the limit at that index.
func inList(i int, err error) error {
	if field, ok := err.(*policy.FieldError); ok {
		return &policy.FieldError{Field: fmt.Sprintf("checks[%d].%s", i, field.Field), Detail: field.Detail}
	}
	return err
}

// plan makes the checks. Limits with the same bucket become one check, whose cost is the sum
// of theirs, unless each is decided for itself.
func (c *Checks) plan(keys policy.Keys) error {
	c.checks, c.order, c.at, c.groups, c.Degraded = c.checks[:0], c.order[:0], c.at[:0], c.groups[:0], false
	c.Reason = ""
	for i := range c.Limits {
		check, err := keys.Check(&c.Limits[i])
		if err != nil {
			return inList(i, err)
		}
		c.checks, c.order, c.at = append(c.checks, check), append(c.order, i), append(c.at, i)
	}
	if len(c.checks) > 1 {
		if err := c.merge(); err != nil {
			return err
		}
	}
	for from := 0; from < len(c.checks); {
		to := from + 1
		for !c.Each && to < len(c.checks) && c.checks[to].Partition == c.checks[from].Partition {
			to++
		}
		c.groups = append(c.groups, c.checks[from:to])
		from = to
	}
	c.results = slices.Grow(c.results[:0], len(c.checks))[:len(c.checks)]
	return nil
}

// merge sorts the checks by partition and merges those of one bucket. If each is decided for
// itself, it only finds limits that contradict each other.
func (c *Checks) merge() error {
	c.unmerged = append(c.unmerged[:0], c.checks...)
	all := c.unmerged
	slices.SortStableFunc(c.order, func(a, b int) int {
		x, y := &all[a], &all[b]
		return cmp.Or(cmp.Compare(x.Partition, y.Partition), cmp.Compare(x.Fingerprint, y.Fingerprint))
	})
	c.checks = c.checks[:0]
	for _, i := range c.order {
		next := all[i]
		if n := len(c.checks); n == 0 || c.checks[n-1].Partition != next.Partition || c.checks[n-1].Fingerprint != next.Fingerprint {
			c.checks = append(c.checks, next)
		} else if last := &c.checks[n-1]; last.Rule != next.Rule {
			return &policy.FieldError{Field: fmt.Sprintf("checks[%d].limit", i), Detail: fmt.Sprintf("the same key has the limit %d in this call", last.Rule.Limit())}
		} else {
			last.Cost = min(last.Cost+next.Cost, leaky.MaxCost)
		}
		c.at[i] = len(c.checks) - 1
	}
	if c.Each {
		c.checks = append(c.checks[:0], all...)
		for i := range c.at {
			c.at[i] = i
		}
	}
	return nil
}

// Takes reports whether the action is a take, and one of the limits has a cost.
func (c *Checks) Takes() bool {
	return c.Action.Takes() && slices.ContainsFunc(c.Limits, func(l policy.Limit) bool { return l.Cost > 0 })
}

// keep keeps the results of the groups. Where no node has decided, it answers for the policy.
func (c *Checks) keep(p *inForce, action leaky.Action, groups []cluster.GroupResult) {
	i := 0
	for n, g := range groups {
		c.Degraded = c.Degraded || g.Degraded
		for j := range c.groups[n] {
			r, reason := answerForPolicy(&c.checks[i], action, p.OnUnreachable), ReasonUnreachable
			if j < len(g.Results) {
				r, reason = g.Results[j], ReasonBucket
			}
			c.Degraded = c.Degraded || r.NoRoom
			if r.NoRoom && !r.Allowed {
				r, reason = uncomputed(), ReasonFull
			}
			if c.checks[i].Impossible() { // whatever a node would answer
				reason = ReasonBucket
			}
			if !r.Allowed && c.Reason != ReasonBucket {
				c.Reason = reason
			}
			c.results[i] = r
			i++
		}
	}
}

// uncomputed returns a refusal that no bucket has computed.
func uncomputed() leaky.Result {
	return leaky.Result{RetryAfter: uncomputedWait.duration(), ResetAfter: uncomputedWait.duration()}
}

// answerForPolicy returns what the policy answers for a bucket that no node could decide: a
// refusal, or the result of an empty bucket.
func answerForPolicy(check *leaky.Check, action leaky.Action, unreachable policy.OnUnreachable) (r leaky.Result) {
	switch action {
	case leaky.Charge, leaky.Refund, leaky.Reset:
		r.Allowed = true // how much is left is not known
		return r
	case leaky.Peek:
		r = check.Rule.Peek(0, 0, check.Cost)
	default:
		_, r = check.Rule.Take(0, 0, check.Cost)
	}
	if r.Allowed && check.Cost > 0 && unreachable == policy.UnreachableRefuse {
		return uncomputed()
	}
	return r
}

// Allowed reports whether all limits admit.
func (c *Checks) Allowed() bool {
	return !slices.ContainsFunc(c.results, func(r leaky.Result) bool { return !r.Allowed })
}

// Result returns the result of the limit at that index.
func (c *Checks) Result(i int) leaky.Result { return c.results[c.at[i]] }

// AppendJSON appends the answer as POST /v1/check writes it.
func (c *Checks) AppendJSON(dst []byte) []byte {
	dst = strconv.AppendBool(append(dst, `{"allowed":`...), c.Allowed())
	if c.Reason != "" {
		dst = c.Reason.appendMember(dst)
	}
	dst = strconv.AppendBool(append(dst, `,"degraded":`...), c.Degraded)
	dst = append(dst, `,"checks":[`...)
	for i, at := range c.at {
		r := Result{Limit: c.checks[at].Rule.Limit(), Result: c.results[at]}
		dst = r.appendMembers(append(fastjson.AppendComma(dst, i), '{'))
		dst = append(strconv.AppendBool(append(dst, `,"never":`...), r.Never), '}')
	}
	return append(dst, `]}`...)
}
