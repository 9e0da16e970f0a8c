package limiter

import (
	"context"
	"slices"
	"time"

	"weir/cluster"
	"weir/leaky"
	"weir/policy"
)

// rememberRefused adds the refused requests of a run to the journal.
func (l *Limiter) rememberRefused(run []Item) {
	var at time.Time
	for i := range run {
		item := &run[i]
		if item.Err != nil || item.Decision.Allowed() {
			continue
		}
		if at.IsZero() {
			at = l.now()
		}
		from := &item.Request.Caller
		r := refused{reason: item.Decision.Reason, route: item.Request.Route, credential: from.Kind(), from: from, caller: item.caller}
		if n := item.refusedBy(); n >= 0 {
			r.bucket, r.check = item.plan.Buckets[n].Name, &item.plan.Checks[n]
			_, r.ownLimit = item.Request.OwnLimit(item.plan.Buckets[n])
		}
		l.remember(&r, at)
	}
}

// refusedBy returns the index of the bucket that refuses the request, or -1 if none does.
func (i *Item) refusedBy() int {
	decided := len(i.Decision.Results)
	switch i.Decision.Reason {
	case ReasonBucket, ReasonGlobal, ReasonFull:
		return decided - 1
	case ReasonUnreachable:
		return decided + slices.IndexFunc(i.plan.Checks[decided:], canRefuse)
	}
	return -1
}

// rememberRefused adds the operation to the journal if it is refused.
func (c *operationCall) rememberRefused(subject *policy.Subject, reason Reason) {
	if at, _ := c.refusal(); at >= 0 {
		refusing := &c.plan.Checks[at]
		from := &policy.Caller{Account: subject.Account, IP: subject.IP}
		c.remember(&refused{reason: reason, bucket: refusing.Rule.Label, check: &refusing.Check, from: from}, c.now())
	}
}

func (l *Limiter) remember(r *refused, at time.Time) {
	if r.caller == 0 {
		var err error
		if r.caller, err = l.keys.Caller(r.from); err != nil {
			return // no operator could name this caller
		}
	}
	l.journal.add(r, at, l.keys)
}

// Owner returns the hash of an account or an address, for [Limiter.Refusals].
func (l *Limiter) Owner(c *policy.Caller) uint64 { return l.keys.Owner(c) }

// EraseRefusals erases what this node has refused more than ten minutes ago. Call it regularly.
func (l *Limiter) EraseRefusals() { l.journal.erase(l.now()) }

// Refusals returns what this node has refused in the last ten minutes, the latest first. The hash is that of
// a caller, or of an owner, which covers all credentials of an account.
func (l *Limiter) Refusals(ctx context.Context, hash uint64) []Refusal {
	p := l.inForce.Load()
	records := l.journal.of(hash, l.now())
	groups := make([][]leaky.Check, len(records))
	for i := range records {
		if check, ok := p.current(&records[i]); ok {
			groups[i] = []leaky.Check{check}
		}
	}
	refusals := make([]Refusal, len(records))
	for i, g := range l.cluster.Decide(ctx, groups, p.options(leaky.Peek)) {
		r := &records[i]
		var wait time.Duration
		if r.Reason == ReasonBlocked {
			wait = l.cluster.Blocked(r.caller)
		} else if len(groups[i]) > 0 {
			wait = p.wait(&groups[i][0], g)
		}
		r.RetryAfter = ceilMillis(wait).duration().Seconds()
		r.First, r.Last = r.First.UTC().Truncate(time.Second), r.Last.UTC().Truncate(time.Second)
		refusals[i] = r.Refusal
	}
	return refusals
}

// wait returns how long the bucket of the check refuses, given the result of a peek.
func (f *inForce) wait(check *leaky.Check, g cluster.GroupResult) time.Duration {
	r := answerForPolicy(check, leaky.Peek, f.OnUnreachable)
	if len(g.Results) > 0 {
		r = g.Results[0]
	}
	switch {
	case r.Allowed:
		return 0
	case r.NoRoom:
		return uncomputedWait.duration()
	}
	return retryAfter(check.Rule, r)
}

// current returns the check that such a request would meet now. There is none if no bucket refused, or if
// the policy has changed since and the limit is gone.
func (f *inForce) current(r *record) (check leaky.Check, ok bool) {
	if check = r.check; check.Fingerprint == 0 {
		return check, false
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
	if !ok || f.Switches.DisableRateLimits {
		return check, false
	}
	check.Shadow = b.Shadow
	flagged := slices.ContainsFunc(b.Flags, func(l policy.FlagLimit) bool { return l.Rule == check.Rule })
	if !flagged && !r.ownLimit {
		check.Rule = b.Rule
	}
	return check, true
}
