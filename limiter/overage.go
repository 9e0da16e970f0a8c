package limiter

// A bucket counts no take that it refuses, even in shadow mode. But usage lists and notices must include all that a customer was
// served, also the overage beyond the limit. So a period in shadow mode that has report or notify runs under the highest limit,
// and the asking node then works out what the true limit would have answered. That needs no further message.

import (
	"context"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/limiter/engine"
	"weir/policy"
)

// A reported bucket never refuses an unlimited plan, even after a failure, unless an override sets a limit or a block.
// It sends such a plan neither headers nor notices. In shadow mode, a request that another bucket refuses adds nothing
// beyond the limit. Within the limit, it counts only if the policy does not spare this bucket, and the request has reached
// it first.

// countsOverage reports whether a bucket counts served requests beyond its limit.
func countsOverage(b *policy.Bucket) bool { return b.Shadow && (b.Report || b.Notify != nil) }

// overage is a check whose bucket counts served requests beyond its limit.
//
// A holder counts no take beyond the limit, so such a check runs under the highest limit, unless it has a penalty.
type overage struct {
	at   int        // at is the index of the check in the plan.
	rule leaky.Rule // rule is the check's true rule, from before liftLimits. The outcome is recomputed under it afterwards.
}

// withLimit returns the rule of a period with another limit, and the same end.
func withLimit(rule leaky.Rule, limit int64) leaky.Rule {
	with, _ := leaky.NewRule(rule.Kind(), limit, rule.Window()) // All callers stay within the bounds.
	return with.EndingIn(rule.Interval())
}

// liftLimits gives the highest limit to the checks that count overage. A check with a penalty keeps its limit, because the
// holder must know when a penalty would start.
func (i *Item) liftLimits() {
	i.overages = i.overages[:0]
	for n := range i.plan.Periods {
		at := i.plan.Periods[n].At
		if !countsOverage(i.plan.Buckets[at]) {
			continue
		}
		c := &i.plan.Checks[at]
		i.overages = append(i.overages, overage{at, c.Rule})
		if c.Penalty == nil {
			c.Rule = withLimit(c.Rule, leaky.MaxPeriodLimit)
		}
	}
}

// settleOverage undoes liftLimits: it gives the checks their true limits and outcomes again. It then corrects the counts that a take
// has got wrong. A count is too high if it has the overage of a request that another bucket has refused. It is too low if its check has
// a penalty, and so has kept its limit and counted no overage.
func (l *Limiter) settleOverage(ctx context.Context, p *engine.InForce, items []*Item) {
	var due corrections
	for _, item := range items {
		for _, over := range item.overages {
			item.restoreLimit(over, &due)
		}
	}
	if len(due) == 0 {
		return
	}
	charges, refunds := &txn.Txn{Action: leaky.Charge}, &txn.Txn{Action: leaky.Refund}
	for _, c := range due {
		switch {
		case c.Cost > 0:
			charges.Checks = append(charges.Checks, c)
		case c.Cost < 0:
			c.Cost = -c.Cost
			refunds.Checks = append(refunds.Checks, c)
		}
	}
	l.engine.Run(ctx, p, txn.Options{}, charges, refunds)
}

// corrections has a check for each counter that is wrong, by fingerprint. The check's Cost is the number of units that the counter
// lacks, and is negative if it has too many.
type corrections map[uint64]leaky.Check

func (due *corrections) add(c leaky.Check, units int64) {
	if *due == nil {
		*due = make(corrections)
	}
	c.Rule = withLimit(c.Rule, leaky.MaxPeriodLimit)
	c.Penalty = nil
	c.Cost = min((*due)[c.Fingerprint].Cost+units, leaky.MaxCost)
	(*due)[c.Fingerprint] = c
}

// restoreLimit gives a check its true rule again, and recomputes its outcome under that rule. The counts in the outcome include
// the corrections that are due for earlier requests of the batch.
func (i *Item) restoreLimit(over overage, due *corrections) {
	t := &i.txn
	c, o := &t.Checks[over.at], &t.Outcomes[over.at]
	lifted := c.Rule
	c.Rule = over.rule
	if t.Action == leaky.Reset {
		delete(*due, c.Fingerprint)
	}
	if !o.Computed() {
		o.Remaining = max(o.Remaining-(lifted.Limit()-c.Rule.Limit()), 0)
		return
	}
	if c.Penalty != nil {
		due.add(*c, i.uncounted(c, o, (*due)[c.Fingerprint].Cost))
		o.Recount((*due)[c.Fingerprint].Cost)
		return
	}

	count := max(engine.Used(&lifted, o)+(*due)[c.Fingerprint].Cost, 0)
	var taken int64
	if i.hasTaken(o) {
		taken = min(c.Cost, count)
	}
	before := leaky.Word(leaky.NewTally(count-taken, 0))
	shortage := o.Shortage
	if t.Action.Adjusts() {
		o.Result = c.Rule.Balance(before, 0)
	} else {
		o.Result = c.Enforced(c.Rule.Peek(before, 0, c.Cost))
	}
	o.Shortage = shortage
	if o.ShadowRefused && t.Refused() && o.AtHolder() && taken > 0 {
		due.add(*c, -taken)
		count -= taken
	}
	o.Remaining = max(c.Rule.Limit()-count, 0)
	o.Excess = max(count-c.Rule.Limit(), 0)
}

// uncounted returns the units that a check with a penalty has failed to count, because it has kept its limit. These are the units
// of a served take that it would have refused, or of a charge or a refund under a ban. pending is the correction that is already
// due for earlier requests of the batch.
func (i *Item) uncounted(c *leaky.Check, o *txn.Outcome, pending int64) int64 {
	switch action := i.txn.Action; {
	case action.Takes() && o.ShadowRefused && !i.txn.Refused():
		return c.Cost
	case action == leaky.Charge && c.Rule.Bans():
		return c.Cost
	case action == leaky.Refund && c.Rule.Bans():
		return -min(c.Cost, engine.Used(&c.Rule, o)+pending)
	}
	return 0
}

// hasTaken reports whether the request is a take whose units stay in the bucket with this outcome.
func (i *Item) hasTaken(o *txn.Outcome) bool {
	undone := i.txn.Action == leaky.TakeAll && i.txn.Refused() && !o.Leads
	return i.Takes() && o.Allowed && !o.ShadowRefused && !undone
}
