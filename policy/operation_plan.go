package policy

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"weir/leaky"
)

// Action is what a request about an operation does.
type Action uint8

const (
	Take    Action = iota // Take starts the operation if no rule refuses.
	Peek                  // Peek asks whether a take would succeed.
	Succeed               // Succeed reports a success, which clears some rules.
	Fail                  // Fail reports a failure, which lockouts count.
	Issue                 // Issue starts the wait of rules with the kind after_issue.
	Impose                // Impose starts the delay of rules with the kind imposed.
	Reset                 // Reset empties all counts of the subject.
)

// String returns the word in requests.
func (a Action) String() string {
	return []string{"take", "peek", "succeed", "fail", "issue", "impose", "reset"}[a]
}

func parseOperationAction(text string) (Action, error) {
	var words []string
	for a := Take; a <= Reset; a++ {
		if text == a.String() || text == "" {
			return a, nil
		}
		words = append(words, a.String())
	}
	return 0, fieldErrorf("action", "unknown action %.120q; use one of %s", text, strings.Join(words, ", "))
}

// concerns reports whether the action has a meaning for the rule.
func (a Action) concerns(rule *OperationRule) bool {
	switch a {
	case Succeed:
		return rule.ClearedBySucceed
	case Fail:
		return rule.Kind == LockoutRule
	case Issue:
		return rule.Kind == AfterIssue
	case Impose:
		return rule.Kind == Imposed
	}
	return true
}

// OperationPlan holds the checks that decide a request about an operation.
type OperationPlan struct {
	Namespace *Namespace // Namespace is the namespace whose settings apply.

	Action Action
	Checks []RuleCheck // Checks is in the order of the rules. If it is empty, the request is allowed.
	// SlowMode is true if the operation has a cooldown whose length each request brings. A peek's answer describes it.
	SlowMode bool
	Bypass   bool   // Bypass is true if the caller is exempt from slow mode.
	Path     string // Path is the form field that the request names. If it is empty, a refusal names the rule's.
	Lack     Lack   // Lack names the rule and the field if planning has failed because a value for a key is missing, for statistics.
}

// RuleCheck pairs a rule with the check of its count.
type RuleCheck struct {
	Rule  *OperationRule
	Check leaky.Check
	// Tries counts a lockout's tries as they begin, because guesses that arrive together would all pass before the first failure is
	// reported. It is nil unless the rule is such a lockout, see [OperationRule.CountsTries].
	Tries *leaky.Check
}

// PlanOperation returns the checks that decide a request about an operation of the policy.
// An error is of type *FieldError.
func (p *Policy) PlanOperation(keys Keys, o *Operation, req *OperationRequest) (OperationPlan, error) {
	action, err := parseOperationAction(req.Action)
	if err != nil {
		return OperationPlan{}, err
	}
	rules := slices.DeleteFunc(slices.Clone(o.Rules), func(rule *OperationRule) bool { return !action.concerns(rule) })
	if len(rules) == 0 {
		return OperationPlan{}, fieldErrorf("action", "no rule of %s has the action %s", o.Name, action)
	}
	ns := p.NamespaceOfRule(rules[0])
	if err := ns.validateTest(req.Test); err != nil {
		return OperationPlan{}, err
	}
	delay, err := parseDelay(action, req.Delay)
	if err != nil {
		return OperationPlan{}, err
	}
	if err := o.validateSubject(&req.Subject); err != nil {
		return OperationPlan{}, err
	}
	planner := operationPlanner{policy: p, namespace: ns, keys: keys, action: action, delay: delay, subject: &req.Subject}
	planner.isIgnored = ns.isIgnored(req.Test)
	if req.Params != nil {
		planner.params = *req.Params
	}
	if err := firstError(planner.params, validateParam); err != nil {
		return OperationPlan{}, err
	}
	checks, err := planner.checks(rules)
	return OperationPlan{
		Namespace: ns,
		Lack:      planner.lack,
		Action:    action,
		Checks:    checks,
		SlowMode:  slices.ContainsFunc(o.Rules, func(rule *OperationRule) bool { return rule.SlowMode }),
		Bypass:    req.Subject.Bypass,
		Path:      req.Subject.Path,
	}, err
}

func parseDelay(action Action, text string) (time.Duration, error) {
	switch {
	case text == "" && action == Impose:
		return 0, fieldErrorf("delay", "missing; the action impose needs one, such as 45s")
	case text == "":
		return 0, nil
	case action != Impose:
		return 0, fieldErrorf("delay", "only the action impose has a delay")
	}
	delay, err := ParseWindow(text)
	if err != nil {
		return 0, fieldErrorf("delay", "%.120q is no duration between 1ms and 366d, such as 45s", text)
	}
	return delay, nil
}

// validateSubject validates the fields of a subject that are not parts of a key.
func (o *Operation) validateSubject(s *Subject) error {
	var paths []string
	for _, rule := range o.Rules {
		if rule.SlowMode && s.Interval != nil && (*s.Interval < 0 || *s.Interval > maxInterval) {
			return fieldErrorf("subject.interval", "%d is not between 0 and %d seconds", *s.Interval, maxInterval)
		}
		if rule.Path != "" {
			paths = append(paths, rule.Path)
		}
		if rule.OtherPath != "" {
			paths = append(paths, rule.OtherPath)
		}
	}
	if s.Path != "" && len(paths) > 0 && !slices.Contains(paths, s.Path) {
		return fieldErrorf("subject.path", "%.120q is no form field of %s; use %s", s.Path, o.Name, strings.Join(slices.Compact(paths), " or "))
	}
	return nil
}

// operationPlanner makes the checks of one request about an operation.
type operationPlanner struct {
	policy    *Policy
	namespace *Namespace
	keys      Keys // keys hashes the keys of the counts with the cluster's secret.
	action    Action
	delay     time.Duration // delay is the delay of the action impose, and 0 for other actions.
	subject   *Subject      // subject has the request's account, address and other values for the rules' keys.
	params    Params        // params has the request's values for the key parts params.NAME.
	// isIgnored is true if the namespace is in test mode, and the request does not ask to enforce limits. A take or a peek then
	// skips the rules with OffDisabled.
	isIgnored bool
	lack      Lack // lack is set if checks fails because the request lacks a value for a key.
}

// checks returns the checks of the rules that count the request.
func (p *operationPlanner) checks(rules []*OperationRule) ([]RuleCheck, error) {
	var checks []RuleCheck
	var missing []string
	// These actions need the key of at least one rule. The others need the keys of all rules that are not optional.
	needsOne := p.action == Reset || p.action == Impose
	for _, rule := range rules {
		if field := p.missing(rule); field != "" {
			if p.action == Reset && rule.SlowMode && rule.Key[0] != KeyParam && p.subject.value(rule.Key[0]) != "" {
				continue // API servers reset a channel when its interval changes, which gives the channel new counts anyway.
			}
			if needsOne && len(rules) == 1 || !needsOne && !rule.Optional {
				p.lack = Lack{rule.Label, field}
				return nil, fieldErrorf(field, "the rule %s needs %s", rule.LocalLabel(), field)
			}
			missing = append(missing, strings.TrimPrefix(field, "subject."))
			continue
		}
		check, err := p.check(rule)
		if err != nil {
			return nil, err
		}
		if p.isCounted(rule) {
			checks = append(checks, RuleCheck{rule, check, p.triesOf(rule)})
		}
	}
	if needsOne && len(missing) == len(rules) {
		slices.Sort(missing)
		return nil, fieldErrorf("subject", "it has the key of no rule; give %s", strings.Join(slices.Compact(missing), " or "))
	}
	return checks, nil
}

// missing returns a field that the rule's key needs and the request lacks, if there is one.
func (p *operationPlanner) missing(rule *OperationRule) string {
	for _, part := range rule.Key {
		if part != KeyParam && p.subject.value(part) == "" {
			return "subject." + part.field()
		}
	}
	for _, name := range rule.KeyParams {
		if p.params[name] == "" {
			return "params." + name
		}
	}
	return ""
}

// isCounted reports whether the rule counts the request.
func (p *operationPlanner) isCounted(rule *OperationRule) bool {
	if rule.SlowMode && p.subject.interval() == 0 {
		return false
	}
	if p.action != Take && p.action != Peek {
		return true
	}
	switch {
	case p.namespace.Switches.TurnOff(rule), rule.OffWith == OffDisabled && p.isIgnored:
		return false
	case rule.Counts == CountsChanged && p.subject.Changed != nil && !*p.subject.Changed:
		return false
	}
	return !rule.SlowMode || p.subject.hasSlowMode()
}

// check returns the check of the rule's bucket.
func (p *operationPlanner) check(rule *OperationRule) (leaky.Check, error) {
	window := rule.Window()
	if rule.SlowMode {
		if p.subject.Interval == nil && p.subject.hasSlowMode() {
			return leaky.Check{}, fieldErrorf("subject.interval", "missing; give the seconds of the channel's slow mode, 0 if it has none")
		}
		window = p.subject.interval()
	}
	first, key, err := p.key(rule, window)
	if err != nil {
		return leaky.Check{}, err
	}
	check := p.keys.check(p.keys.hashSubject(first), key, p.subject.isInvented(rule.Key), rule.Rule, p.policy.formerWindows[rule.Label])
	if p.action == Take || p.action == Peek {
		check.PeekOnly = rule.Kind == LockoutRule || rule.Kind == AfterIssue || rule.Kind == Imposed
	}
	// NewRule cannot fail for a valid window. If the channel has no slow mode, the window is 0, but the caller then drops the
	// check.
	switch {
	case p.action == Impose:
		check.Rule, _ = leaky.NewRule(leaky.CooldownStart, 1, p.delay)
	case p.action == Issue:
		check.Rule, _ = leaky.NewRule(leaky.CooldownStart, 1, window)
	case rule.SlowMode:
		check.Rule, _ = leaky.NewRule(leaky.Cooldown, 1, window)
	}
	return check, nil
}

// key returns the key of the rule's bucket: its counter, the parts of the subject, and the
// window. It also returns the first part of the subject, which determines the partition.
func (p *operationPlanner) key(rule *OperationRule, window time.Duration) (first, key []byte, err error) {
	key = appendPart(nil, "allowance")
	kind := rule.Kind.Leaky()
	if kind == leaky.CooldownStart {
		kind = leaky.Cooldown // Both kinds use the same count.
	}
	key = append(key, byte(kind)) // Each kind reads a count's word differently, so kinds must not share one.
	if rule.Counter != "" {
		key = appendPart(append(key, 1), rule.Counter)
	} else {
		key = appendPart(append(key, 0), rule.Operation)
		key = appendPart(key, rule.Name)
	}
	start, params := len(key), rule.KeyParams
	for _, part := range rule.Key {
		if part == KeyParam {
			key, _ = appendParam(key, params[0], p.params)
			params = params[1:]
		} else if key, err = p.subject.appendKey(key, part); err != nil {
			return nil, nil, err
		}
		if first == nil {
			first = key[start:len(key):len(key)]
		}
	}
	return first, binary.BigEndian.AppendUint64(key, uint64(window)), nil
}
