package limiter

import (
	"context"
	"time"

	"weir/cluster/txn"
	"weir/internal/apikey"
	"weir/internal/fair"
	"weir/leaky"
	"weir/limiter/engine"
	"weir/policy"
)

// plan finds the checks of each request, with their limits and costs, and appends the valid requests to planned.
// It asks no other node.
func (l *Limiter) plan(p *engine.InForce, planned []*Item, items []Item) []*Item {
	for i := range items {
		fair.Yield(i)
		item := &items[i]
		if item.Err == nil {
			item.Err = l.planItem(p, item)
		}
		if item.Err == nil {
			planned = append(planned, item)
		}
	}
	return planned
}

func (l *Limiter) planItem(p *engine.InForce, item *Item) error {
	plan := &item.plan
	// An operator may type a key instead of its hash, and a reported bucket would store that secret.
	if l.engine.HashesKeys() {
		if err := l.customers.ValidateAPIKey(item.Request.Params[apikey.Param]); err != nil {
			return err
		}
	}
	if err := p.Plan(plan, l.engine.Keys, item.Request, l.engine.Arrival(item.Method, item.Target)); err != nil {
		if !item.isPreflight() && !isUnlistedMount(p.Policy, item.Request) {
			l.rejections.add(plan.Lack, item.Request.Action)
		}
		return err
	}
	item.policy = p.For(plan.Namespace)
	if item.Target != "" && plan.PeriodsOrSlots {
		if err := plan.FreeSlots(); err != nil {
			return err
		}
	}
	item.blocked = l.blockedFor(plan, &item.Request.Caller)
	if item.blocked > 0 && item.Takes() {
		plan.DropChecks()
	}
	return nil
}

// blockedFor returns for how long an operator's block refuses the request. That is the longest of the caller's block, a block of
// a wider group such as its network, and a block of a param.
func (l *Limiter) blockedFor(plan *policy.Plan, from *policy.Caller) time.Duration {
	if plan.Action.Adjusts() { // A block does not forgive what the caller has used before.
		return 0
	}
	blocked := l.engine.Cluster.Blocked(plan.Caller)
	if plan.Caller != 0 && l.engine.Cluster.HasBlocks() {
		blocked = max(blocked, l.engine.Cluster.Blocked(l.engine.Keys.GroupHash(from)))
	}
	if plan.BlockedUntil != 0 {
		blocked = max(blocked, time.Unix(0, plan.BlockedUntil).Sub(plan.Now))
	}
	return blocked
}

// runPlans runs one transaction for each request, which gives each check its outcome.
//
// runPlans edits the checks before it runs them, and edits them back afterwards. Holders know nothing of notices, overage or
// usage lists, and a further message for these would cost a round trip. So the checks that go to the holders are edited to do
// that work, too. But the verdict, the answer and the statistics expect one check and one outcome for each bucket of the plan, at
// the bucket's index and under its true rule. So each edit is undone:
//
//   - addNoticeChecks inserts checks that read whether a threshold's notice has been sent. removeNoticeChecks takes them out, and
//     keeps their values for [Limiter.notify].
//   - liftLimits gives the highest limit to a period in shadow mode that has report or notify, because a holder counts no take beyond
//     the limit. settleOverage restores the limit, and works out what it would have answered.
//   - [Limiter.resolvePeriods] has already given the rule of a reported period a later end, so that the holder keeps the count for the
//     usage list. endPeriods restores the true end.
//
// The order matters. watchThresholds needs the true limits, so it precedes liftLimits. addNoticeChecks copies the checks, so it follows
// liftLimits. settleOverage uses the indexes of the plan, so it follows removeNoticeChecks.
func (l *Limiter) runPlans(ctx context.Context, p *engine.InForce, b *Batch, items []*Item) {
	b.txns = b.txns[:0]
	b.watched = b.watched[:0]
	b.peeksAtOtherPlans.Action = leaky.Peek
	b.peeksAtOtherPlans.Checks = b.peeksAtOtherPlans.Checks[:0]
	for _, item := range items {
		item.txn.Action = item.plan.Action
		item.txn.Checks = item.plan.Checks
		item.txn.Leading = item.plan.Leading
		item.txn.IsRetry = item.Request.Try.IsRetry && item.Request.Place == "" // A waiter's slots are freed when its wait ends.
		if item.isWatched() {
			item.watchThresholds()
			item.liftLimits()
			item.addNoticeChecks()
			b.watched = append(b.watched, item)
		}
		b.txns = append(b.txns, &item.txn)
		b.peeksAtOtherPlans.Checks = append(b.peeksAtOtherPlans.Checks, item.plan.PeeksAtOtherPlans...)
	}
	if len(b.peeksAtOtherPlans.Checks) > 0 {
		l.engine.Run(ctx, p, txn.Options{MoreFollows: true}, &b.peeksAtOtherPlans)
	}
	l.engine.Run(ctx, p, txn.Options{}, b.txns...)
	if len(b.watched) > 0 {
		for _, item := range b.watched {
			item.removeNoticeChecks()
		}
		l.settleOverage(ctx, p, b.watched)
	}
	for _, item := range items {
		item.endPeriods()
		l.shortenWaits(item)
	}
}

// isWatched reports whether a bucket of the request has thresholds, or counts overage.
func (i *Item) isWatched() bool {
	for n := range i.plan.Periods {
		if b := i.plan.Buckets[i.plan.Periods[n].At]; b.Notify != nil || countsOverage(b) {
			return true
		}
	}
	return false
}

// verdict returns the index of the check that refuses the request, or -1. It also sets the delay of a request that
// waits for its turn.
func (i *Item) verdict() (refusal int) {
	if i.plan.Waits {
		i.Decision.Delay = i.txn.Delay()
	}
	if i.blocked > 0 {
		i.Decision.Delay = 0
	}
	return refusalOf(&i.txn, i.plan.InOrder)
}
