package limiter

import (
	"context"
	"slices"
	"time"

	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// Owner returns the hash of an account or an address, for [Limiter.Refusals].
func (l *Limiter) Owner(c *policy.Caller) uint64 { return l.Policy().Owner(l.keys, c) }

// Values returns the hash of named values, for [Limiter.Refusals]: one entry of a descriptor or all of
// them, or the key of a check as a value without name.
func (l *Limiter) Values(values ...policy.Entry) uint64 { return l.keys.Values(values...) }

// EraseRefusals erases what this node has refused more than ten minutes ago. Call it regularly.
func (l *Limiter) EraseRefusals() { l.journal.erase(l.now()) }

// Refusals returns what this node has refused in the last ten minutes, the latest first. The hash is that of
// a caller, or of an owner, which covers all credentials of an account.
func (l *Limiter) Refusals(ctx context.Context, hash uint64) []Refusal {
	p := l.inForce.Load()
	records := l.journal.of(hash, l.now())
	txns := make([]*txn.Txn, len(records))
	for i := range records {
		txns[i] = &txn.Txn{Action: leaky.Peek}
		r := &records[i]
		left := r.check.Rule.Interval() - l.now().Sub(r.Last) // of a period
		if check, ok := p.current(r); ok && (left > 0 || check.Rule.Kind() != leaky.Period) {
			check.Rule, check.Ticket = check.Rule.EndingIn(left), 0
			txns[i].Checks = []leaky.Check{check}
		}
	}
	l.run(ctx, p, txn.Options{}, txns...)
	refusals := make([]Refusal, len(records))
	for i, t := range txns {
		r := &records[i]
		var wait time.Duration
		if r.Reason == ReasonBlocked {
			wait = l.cluster.Blocked(r.caller)
		} else if t.Refusal() >= 0 {
			wait = retryAfter(t.Checks[0].Rule, t.Outcomes[0].Stated())
		}
		r.RetryAfter = ceilMillis(wait).duration().Seconds()
		r.First, r.Last = r.First.UTC().Truncate(time.Second), r.Last.UTC().Truncate(time.Second)
		refusals[i] = r.Refusal
	}
	return refusals
}

// current returns the check that such a request would meet now. There is none if no bucket refused, or if
// the policy has changed since and the limit is gone.
func (f *inForce) current(r *record) (check leaky.Check, ok bool) {
	if check = r.check; r.Bucket == "" {
		return check, r.ownLimit
	}
	for _, rule := range f.DescriptorRules() {
		if rule.Bucket == r.Bucket {
			check.Rule, check.Shadow = rule.Limit.Rule, rule.Shadow
			return check, !rule.Limit.Unlimited
		}
	}
	for _, rule := range f.OperationRules {
		if rule.Label == r.Bucket {
			if rule.Window() == check.Rule.Window() {
				check.Rule = rule.Rule
			}
			return check, !f.Switches.TurnOff(rule)
		}
	}
	b, ok := f.BucketOrGlobal(r.Bucket)
	if !ok || f.Switches.DisableRateLimits || b.Rule.Kind() != check.Rule.Kind() && (b.Rule.Kind().Extended() || check.Rule.Kind().Extended()) {
		return check, false
	}
	check.Shadow = b.Shadow
	flagged := slices.ContainsFunc(b.Flags, func(l policy.FlagLimit) bool { return l.Rule.Limit() == check.Rule.Limit() })
	if !flagged && !r.ownLimit {
		check.Rule = b.Rule
	}
	return check, true
}
