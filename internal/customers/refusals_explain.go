package customers

import (
	"context"
	"slices"
	"time"

	"weir/internal/engine"
	"weir/internal/fair"
	"weir/internal/kinds"
	"weir/internal/txn"
	"weir/leaky"
	"weir/policy"
)

// explain returns the refusals of records, each with the wait that it would get now.
func (sv *Service) explain(ctx context.Context, records []record) []Refusal {
	p := sv.engine.InForce()
	overridden := sv.overridden(records)
	txns := make([]*txn.Txn, len(records))
	checks := make([]leaky.Check, len(records))
	for i := range records {
		txns[i] = &txn.Txn{Action: leaky.Peek}
		if check, ok := sv.presentCheck(p, &records[i], overridden); ok {
			checks[i] = check
			txns[i].Checks = checks[i : i+1]
		}
	}
	sv.engine.Run(ctx, p, txn.Options{}, txns...)
	penaltyEnds := sv.engine.PenaltyEnds(ctx, p, checks)
	refusals := make([]Refusal, len(records))
	for i, t := range txns {
		r := &records[i]
		var wait time.Duration
		if r.Reason == engine.ReasonBlocked {
			wait = sv.engine.Cluster.Blocked(r.caller)
			if s, ok := overridden[r.blockedBy]; ok {
				wait = max(wait, sv.blockedUntil(s).Sub(sv.engine.Now()))
			}
		} else if t.Refused() {
			wait = engine.RetryAfter(t.Checks[0].Rule, t.Outcomes[0].Stated())
		}
		r.RetryAfter = seconds(wait)
		r.BlockedUntil = penaltyEnds[i]
		r.First = r.First.UTC().Truncate(time.Second)
		r.Last = r.Last.UTC().Truncate(time.Second)
		refusals[i] = r.Refusal
	}
	return refusals
}

// seconds rounds a wait up to milliseconds, as decisions do.
func seconds(wait time.Duration) float64 {
	return (wait + time.Millisecond - 1).Truncate(time.Millisecond).Seconds()
}

// presentCheck returns the check that the request of a record would meet now. There is none if its limit is gone, or if
// its period has ended.
func (sv *Service) presentCheck(p *engine.InForce, r *record, overridden map[uint64]Subject) (_ leaky.Check, ok bool) {
	check, ok := r.checkUnder(p.Policy)
	left := r.periodEnd(p.Policy).Sub(sv.engine.Now())
	hasEnded := left <= 0 && endsWithPeriod(&check)
	if !ok || hasEnded {
		return check, false
	}
	if rule, ok := sv.customerRule(p, r, overridden); ok {
		check.Rule = rule
	}
	check.Rule = check.Rule.EndingIn(left)
	check.Ticket = 0
	check.Former = leaky.Former{} // the customer may have changed plans since
	return check, true
}

// endsWithPeriod reports whether the check refuses nothing once its period has ended.
func endsWithPeriod(check *leaky.Check) bool {
	return kinds.Of(check.Rule.Kind()).Calendar && check.Block == nil
}

// periodEnd returns the end of the period in which a request was refused. An edit may have moved it since.
func (r *record) periodEnd(p *policy.Policy) time.Time {
	if r.chosen.Ends != 0 {
		return time.Unix(r.chosen.Ends, 0)
	}
	if b, ok := p.Bucket(r.Bucket); ok && !b.Period.IsZero() {
		return p.PeriodEnd(b, r.chosen.BillingDay, time.Unix(r.chosen.At, 0))
	}
	return r.Last.Add(r.check.Rule.Interval())
}

// checkUnder returns the check that such a request meets in a policy. There is none if no bucket refused, or if
// the policy has changed since and the limit is gone.
func (r *record) checkUnder(p *policy.Policy) (check leaky.Check, ok bool) {
	check = r.check
	if r.Bucket == "" {
		return check, r.ownLimit
	}
	for _, rule := range p.DescriptorRules() {
		if rule.Bucket == r.Bucket {
			check.Rule = rule.Limit.Rule
			check.Shadow = rule.Shadow
			return check, !rule.Limit.Unlimited
		}
	}
	for _, rule := range p.OperationRules {
		if rule.Label == r.Bucket {
			if rule.Window() == check.Rule.Window() {
				check.Rule = rule.Rule
			}
			return check, !p.Switches.TurnOff(rule)
		}
	}
	b, ok := p.BucketOrGlobal(r.Bucket)
	if !ok || p.Switches.DisableRateLimits || kinds.Of(b.Rule.Kind()).Field != kinds.Of(check.Rule.Kind()).Field {
		return check, false
	}
	if !b.Period.IsZero() && b.Window() != check.Rule.Window() { // the bucket has begun anew
		return check, false
	}
	check.Shadow = b.Shadow
	if b.BlockFor == nil {
		check.Block = nil
	}
	check.Rule = b.RuleFor(r.chosen.Claim, nil, nil, r.Last) // without the overrides of that time
	return check, true
}

// overridden returns the subjects of records that have overrides now, by their hashes. The log keeps only hashes,
// so it has to look at all overrides.
func (sv *Service) overridden(records []record) map[uint64]Subject {
	if len(records) == 0 {
		return nil
	}
	wanted, found := make(map[uint64]bool), make(map[uint64]Subject)
	for i := range records {
		wanted[records[i].owner] = true
		wanted[records[i].blockedBy] = true
		for _, hash := range records[i].values {
			wanted[hash] = true
		}
	}
	n := 0
	for s := range sv.engine.Overrides.After(Subject{}, sv.engine.Now().UnixNano()) {
		n++
		fair.Yield(n)
		if hash := sv.SubjectHash(s); wanted[hash] {
			found[hash] = s
		}
	}
	return found
}

// customerRule returns the rule that the request of a record would meet now, if overrides or a reported period have a
// part in it.
func (sv *Service) customerRule(p *engine.InForce, r *record, overridden map[uint64]Subject) (_ leaky.Rule, ok bool) {
	b, ok := p.BucketOrGlobal(r.Bucket)
	if !ok {
		return leaky.Rule{}, false
	}
	var subjects []Subject
	for _, hash := range append([]uint64{r.owner}, r.values...) {
		if s, ok := overridden[hash]; ok && slices.Contains(b.Subjects(), s.Param) {
			subjects = append(subjects, s)
		}
	}
	now := sv.engine.Now()
	claim := r.chosen.Claim
	if b.Report {
		known := sv.engine.Names.Periods(r.chosen.Key)
		if name := p.Covering(b, known, now); name != "" {
			claim = policy.ClaimOf(name)
			subjects = policy.SubjectsOf(name.Fields().Key)
		}
	}
	return b.RuleFor(claim, subjects, &sv.engine.Overrides, now), len(subjects) > 0
}
