package limiter

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/kinds"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// Owner returns the hash of an account or an address, for [Limiter.Refusals].
func (l *Limiter) Owner(c *policy.Caller) uint64 { return l.Policy().Owner(l.keys, c) }

// Value returns the hash of a param or a descriptor's entry, for a [Search]. The key of a check is a value
// without name.
func (l *Limiter) Value(name, value string) uint64 {
	return l.keys.Values(policy.Entry{Key: name, Value: value})
}

// Search selects refusals by their bucket. An empty field selects all.
type Search struct {
	Bucket string   `json:"bucket"`
	Values []uint64 `json:"values"` // the bucket's key has all of them, or some and no others
}

func (s Search) matches(r *record) bool {
	if s.Bucket != "" && s.Bucket != r.Bucket {
		return false
	}
	return containsAll(r.values, s.Values) || len(r.values) > 0 && containsAll(s.Values, r.values)
}

func containsAll(set, values []uint64) bool {
	return !slices.ContainsFunc(values, func(v uint64) bool { return !slices.Contains(set, v) })
}

// Search is like [Limiter.Refusals], whoever the callers are.
func (l *Limiter) Search(ctx context.Context, s Search) []Refusal {
	return l.explain(ctx, l.journal.latest(l.now(), s.matches))
}

// CheckParam returns a [*policy.FieldError] if no bucket, operation or descriptor has a param in its key, so
// that a search for it can find nothing.
func (l *Limiter) CheckParam(name string) error {
	p := l.Policy()
	var known []string
	for _, b := range p.Buckets {
		known = append(known, b.Subjects()...)
	}
	for _, r := range p.OperationRules {
		known = append(known, r.KeyParams...)
	}
	known = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(known))), func(k string) bool { return k == "" })
	if slices.Contains(known, name) || p.HasDescriptorKey(name) {
		return nil
	}
	return fieldError(fmt.Sprintf("params.%.120s", name), "no limit has it in its key%s", suggest(name, known))
}

// EraseRefusals erases what this node has refused more than ten minutes ago. Call it regularly.
func (l *Limiter) EraseRefusals() { l.journal.erase(l.now()) }

// Refusals returns what this node has refused in the last ten minutes, the latest first. The hash is that of
// a caller, or of an owner, which covers all credentials of an account.
func (l *Limiter) Refusals(ctx context.Context, hash uint64) []Refusal {
	return l.explain(ctx, l.journal.of(hash, l.now()))
}

// explain returns the refusals of records, each with the wait that it would get now.
func (l *Limiter) explain(ctx context.Context, records []record) []Refusal {
	p, overridden := l.inForce.Load(), l.overridden(records)
	txns := make([]*txn.Txn, len(records))
	checks := make([]leaky.Check, len(records))
	for i := range records {
		txns[i] = &txn.Txn{Action: leaky.Peek}
		r := &records[i]
		left := p.periodEnd(r).Sub(l.now())
		if check, ok := p.current(r); ok && (left > 0 || !endsWithPeriod(&check)) {
			if rule, ok := l.customerRule(p, r, overridden); ok {
				check.Rule = rule
			}
			check.Rule, check.Ticket = check.Rule.EndingIn(left), 0
			check.Former = leaky.Former{} // the customer may have changed plans since
			checks[i] = check
			txns[i].Checks = checks[i : i+1]
		}
	}
	l.run(ctx, p, txn.Options{}, txns...)
	blockEnds := l.blockEnds(ctx, p, checks)
	refusals := make([]Refusal, len(records))
	for i, t := range txns {
		r := &records[i]
		var wait time.Duration
		if r.Reason == ReasonBlocked {
			wait = l.cluster.Blocked(r.caller)
			if s, ok := overridden[r.blockedBy]; ok {
				wait = max(wait, l.blockedUntil(s).Sub(l.now()))
			}
		} else if t.Refused() {
			wait = retryAfter(t.Checks[0].Rule, t.Outcomes[0].Stated())
		}
		r.RetryAfter = ceilMillis(wait).duration().Seconds()
		r.BlockedUntil = blockEnds[i]
		r.First, r.Last = r.First.UTC().Truncate(time.Second), r.Last.UTC().Truncate(time.Second)
		refusals[i] = r.Refusal
	}
	return refusals
}

// endsWithPeriod reports whether the check refuses nothing once its period has ended.
func endsWithPeriod(check *leaky.Check) bool {
	return kinds.Of(check.Rule.Kind()).Calendar && check.Block == nil
}

// periodChoice is what has chosen the period and the limit of a request.
type periodChoice struct {
	at         int64 // Unix seconds
	billingDay int
	claim      policy.Claim

	// Only if the period has a name.
	key  uint64 // the fingerprint of its counter
	ends int64  // Unix seconds
}

// periodEnd returns the end of the period in which a request was refused. An edit may have moved it since.
func (f *inForce) periodEnd(r *record) time.Time {
	if r.chosen.ends != 0 {
		return time.Unix(r.chosen.ends, 0)
	}
	if b, ok := f.Bucket(r.Bucket); ok && !b.Period.IsZero() {
		return f.PeriodEnd(b, r.chosen.billingDay, time.Unix(r.chosen.at, 0))
	}
	return r.Last.Add(r.check.Rule.Interval())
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
	if !ok || f.Switches.DisableRateLimits || kinds.Of(b.Rule.Kind()).Field != kinds.Of(check.Rule.Kind()).Field {
		return check, false
	}
	if !b.Period.IsZero() && b.Window() != check.Rule.Window() { // the bucket has begun anew
		return check, false
	}
	check.Shadow = b.Shadow
	if b.BlockFor == nil {
		check.Block = nil
	}
	check.Rule = b.RuleFor(r.chosen.claim, nil, nil, r.Last) // without the overrides of that time
	return check, true
}
