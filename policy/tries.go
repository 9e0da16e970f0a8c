package policy

import "weir/leaky"

// A lockout learns of a failure only after the guess, so guesses that arrive together would all pass it. So a lockout also
// counts each try when it begins, in a quota with the same limit and subject. A success clears both.
//
// The window is short, because a try can stay counted without a failure: the handler may crash, and a full node may not clear it. The
// reset of a quota with so short a window does not wait for the replica, so a right login does not either. The two counts are separate,
// so up to limit-1 earlier failures add to the guesses.
const triesWindow = leaky.ShortQuotaWindow

// CountsTries reports whether the rule is a lockout that also counts tries. That needs cleared_by_succeed, because right
// passwords would otherwise use up the tries.
func (r *OperationRule) CountsTries() bool { return r.Kind == LockoutRule && r.ClearedBySucceed }

// TriesRule returns the rule that counts a lockout's tries. Its window is never longer than the lockout's.
func (r *OperationRule) TriesRule() leaky.Rule {
	// Quotas and lockouts have the same upper bounds.
	rule, _ := leaky.NewRule(leaky.Quota, r.Limit(), min(triesWindow, r.Window()))
	return rule
}

// IsOfTries reports whether a check of the rule counts a lockout's tries, and not its failures.
func (r *OperationRule) IsOfTries(c *leaky.Check) bool {
	return r.Kind == LockoutRule && c.Rule.Kind() == leaky.Quota
}

// triesOf returns the check of a rule's tries, or nil if the action concerns none.
func (p *operationPlanner) triesOf(rule *OperationRule) *leaky.Check {
	if !rule.CountsTries() || p.action == Fail {
		return nil
	}
	quota := *rule
	quota.Kind = QuotaRule                      // The kind is a part of the key.
	first, key, _ := p.key(&quota, triesWindow) // The lockout's own key was valid, so this one is, too.
	return new(p.keys.check(p.keys.hashSubject(first), key, p.subject.isInvented(rule.Key), rule.TriesRule(), 0))
}
