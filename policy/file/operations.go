package file

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"weir/leaky"
	"weir/policy"
)

// maxRules is the most rules that an operation can have.
const maxRules = 16

// windowOfRequest is the window of slow mode, which each request gives.
const windowOfRequest = "interval"

func (r *reader) operations(v *value) {
	var rules []*policy.OperationRule
	var values []*value // values has the file's value for each rule.
	for _, e := range r.entries(v, "operation", "login: {email: {kind: bucket, key: email, limit: 5, window: 15m}}") {
		o := &policy.Operation{Name: e.key}
		if n := len(e.values); e.kind == mapping && (n == 0 || n > maxRules) {
			r.addError(e.line, "%s has %d rules; write 1 to %d", e.name, n, maxRules)
			continue
		}
		for _, v := range r.entries(e, "rule", "email: {kind: bucket, key: email, limit: 5, window: 15m}") {
			if rule := r.operationRule(o, v); rule != nil {
				o.Rules = append(o.Rules, rule)
				rules, values = append(rules, rule), append(values, v)
			}
		}
		r.policy.Operations = append(r.policy.Operations, o)
	}
	cooldowns := map[string]bool{} // cooldowns has the counters that cooldowns use.
	for _, rule := range rules {
		if rule.Kind == policy.CooldownRule && rule.Counter != "" {
			cooldowns[rule.Counter] = true
		}
	}
	for i, rule := range rules {
		if rule.Kind == policy.CooldownStart && !cooldowns[rule.Counter] {
			r.warn(values[i].line, `%s starts no cooldown; give it and a cooldown of another operation the same counter, such as kind: "cooldown:name"`, values[i].name)
		}
	}
}

// operationRule reads one rule. It returns nil after an error.
func (r *reader) operationRule(o *policy.Operation, v *value) *policy.OperationRule {
	errors := len(r.errors)
	label := o.Name + "/" + v.key
	v.name = fmt.Sprintf("rule %.*q", maxQuoted, label)
	if !isName(o.Name) || !isName(v.key) {
		r.addError(v.line, "%s has a malformed name; write letters, digits and _ for operations and rules", v.name)
	}
	f := r.fields(v, "kind", "key", "limit", "window", "shape", "code", "path", "other_path", "wait_unit", "scope",
		"optional", "off_with", "counts", "cleared_by_succeed", "effect", "notes", "refusal")
	if v.kind != mapping {
		return nil
	}
	key, params := r.key(r.required(v, f, "key", "account"), 1, ruleParts)
	r.warnOfWholeAddresses(key, v, f)
	rule := &policy.OperationRule{
		Operation:        o.Name,
		Name:             v.key,
		Label:            label,
		Key:              key,
		KeyParams:        params,
		Scope:            choice(r, f["scope"], policy.ScopeUser, policy.ScopeShared),
		Optional:         r.boolean(f["optional"], false),
		OffWith:          choice(r, f["off_with"], policy.OffNever, policy.OffDisabled, policy.OffRelaxedRegistration),
		Counts:           choice(r, f["counts"], policy.CountsAll, policy.CountsChanged),
		ClearedBySucceed: r.boolean(f["cleared_by_succeed"], false),
		Effect:           r.text(f["effect"], nameForm),
		Notes:            r.text(f["notes"], textForm),
		Response:         r.ruleRefusal(f["refusal"]),
	}
	if !r.ruleKind(rule, r.required(v, f, "kind", "bucket")) {
		return nil
	}
	r.ruleWindow(rule, v, f)
	r.refusal(rule, v, f)
	if rule.Kind == policy.LockoutRule && !r.policy.IsChat {
		r.requireClearing(v, f)
	}
	if r.buckets[label] != nil {
		r.addError(v.line, "%s has the name of a bucket; rename one of them", v.name)
	}
	if len(r.errors) > errors {
		return nil
	}
	for _, other := range o.Rules {
		if rule.SlowMode && other.SlowMode {
			r.addError(v.line, "operation %q has two rules with the window %s; keep one", o.Name, windowOfRequest)
		}
		if rule.Counter != "" && rule.Counter == other.Counter {
			r.addError(v.line, "operation %q has two rules with the counter %s, so that a call would count twice; keep one", o.Name, rule.Counter)
		}
	}
	if first := r.counters[rule.Counter]; first != nil && !canShareCounter(rule, first) {
		r.addError(v.line, "%s shares the counter %s with rule %q; give both the same kind, key, limit and window", v.name, rule.Counter, first.Label)
	} else if rule.Counter != "" && first == nil {
		r.counters[rule.Counter] = rule
	}
	return rule
}

// requireClearing adds an error if a lockout lacks cleared_by_succeed. Neither value is a safe default, whatever the key is. With
// false, any number of concurrent guesses pass. With true, a handler that never sends succeed has its right passwords refused.
func (r *reader) requireClearing(v *value, f fields) {
	if f["cleared_by_succeed"] == nil {
		r.addError(v.line, "%s is a lockout without cleared_by_succeed; write cleared_by_succeed: true if your handler sends succeed "+
			"after each right guess, or else cleared_by_succeed: false, which lets concurrent guesses pass", v.name)
	}
}

// canShareCounter reports whether two rules have the same kind, key, limit and window.
func canShareCounter(a, b *policy.OperationRule) bool {
	isCooldown := func(k policy.RuleKind) bool { return k == policy.CooldownRule || k == policy.CooldownStart }
	return (a.Kind == b.Kind || isCooldown(a.Kind) && isCooldown(b.Kind)) &&
		a.SlowMode == b.SlowMode && a.Limit() == b.Limit() && a.Window() == b.Window() && slices.Equal(a.Key, b.Key) && slices.Equal(a.KeyParams, b.KeyParams)
}

var kindPattern = regexp.MustCompile(`^[a-z_]+(:[A-Za-z_]\w*)?$`)

// ruleKind reads "kind" or "kind:counter".
func (r *reader) ruleKind(rule *policy.OperationRule, v *value) bool {
	if v == nil {
		return false
	}
	word, counter, _ := strings.Cut(v.text, ":")
	var words []string
	for kind := policy.BucketRule; kind <= policy.Imposed; kind++ {
		if words = append(words, kind.String()); word == kind.String() && kindPattern.MatchString(v.text) {
			rule.Kind, rule.Counter = kind, counter
			return true
		}
	}
	r.addWrongValue(v, "one of "+strings.Join(words, ", ")+`, and "kind:name" to share a counter`)
	return false
}

// ruleWindow reads the limit and the window.
func (r *reader) ruleWindow(rule *policy.OperationRule, v *value, f fields) {
	kind, limit, window := rule.Kind.Leaky(), int64(1), leaky.MaxWindow // No imposed delay is longer than MaxWindow.
	if traits := kind.Traits(); traits.MaxLimit > 1 {
		limit = r.integer(r.required(v, f, "limit", "5"), traits.MinLimit, traits.MaxLimit)
	} else {
		r.integer(f["limit"], 1, 1)
	}
	if rule.Kind == policy.Imposed {
		r.forbid(f, "rules with another kind", "window")
	} else if w := r.required(v, f, "window", "15m"); w != nil && w.text == windowOfRequest && rule.Kind == policy.CooldownRule {
		rule.SlowMode = true
		return
	} else {
		window = r.window(w)
	}
	rule.Rule = r.newRule(v, kind, limit, window)
}

// refusal reads the fields that shape a rule's refusal.
func (r *reader) refusal(rule *policy.OperationRule, v *value, f fields) {
	if rule.Kind == policy.CooldownStart {
		r.forbid(f, "rules that can refuse", "shape", "code", "effect", "scope", "path", "other_path", "wait_unit", "refusal")
		return
	}
	rule.Shape = choice(r, f["shape"], policy.Shape429, policy.ShapeResend, policy.ShapeForm, policy.ShapeRoot400, policy.ShapeRoot403, policy.ShapeSlowMode)
	rule.Code = r.text(f["code"], nameForm)
	if rule.Shape == policy.Shape429 {
		if f["code"] == nil {
			rule.Code = "RATE_LIMITED"
		}
	} else {
		r.required(v, f, "code", "TOO_OFTEN")
		r.forbid(f, "the shape 429", "scope")
	}
	if rule.Shape != policy.ShapeForm {
		r.forbid(f, "the shape 400_form", "path", "other_path", "wait_unit")
		return
	}
	rule.Path = r.text(r.required(v, f, "path", "username"), wordForm)
	rule.OtherPath = r.text(f["other_path"], wordForm)
	rule.WaitUnit = choice(r, r.required(v, f, "wait_unit", "minutes"), policy.WaitNone, policy.WaitMinutes, policy.WaitSeconds)
}

// forbid adds an error for each of the named fields that is present. owner describes where such a field belongs.
func (r *reader) forbid(f fields, owner string, names ...string) {
	for _, name := range names {
		if v := f[name]; v != nil {
			r.addError(v.line, "%s belongs to %s; leave it out", v.name, owner)
		}
	}
}
