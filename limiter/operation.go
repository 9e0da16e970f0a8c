package limiter

import (
	"context"
	"fmt"
	"net/http"

	"weir/cluster"
	"weir/internal/fastjson"
	"weir/leaky"
	"weir/policy"
)

// Operate does what the request asks about an operation of the policy, such as to take one
// login. An invalid request spends nothing and returns a *[policy.FieldError].
func (l *Limiter) Operate(ctx context.Context, operation string, request *policy.OperationRequest) (Decision, error) {
	d, _, err := l.operate(ctx, operation, request)
	return d, err
}

// PeekOperation answers what a take would, and calls f with each bucket that it would count
// against.
func (l *Limiter) PeekOperation(ctx context.Context, operation string, request *policy.OperationRequest, f func(bucket string, check *leaky.Check)) (Decision, error) {
	request.Action = policy.Peek.String()
	d, plan, err := l.operate(ctx, operation, request)
	if err != nil {
		return d, err
	}
	for i := range plan.Checks {
		f(plan.Checks[i].Rule.Label, &plan.Checks[i].Check)
	}
	return d, nil
}

func (l *Limiter) operate(ctx context.Context, name string, request *policy.OperationRequest) (Decision, *policy.OperationPlan, error) {
	p := l.inForce.Load()
	operation, ok := p.Operation(name)
	if !ok {
		return Decision{}, nil, &policy.FieldError{Field: "operation", Detail: fmt.Sprintf("the policy has no operation %q", name)}
	}
	plan, err := p.PlanOperation(l.keys, operation, request)
	if err != nil {
		return Decision{}, nil, err
	}
	c := &operationCall{
		Limiter: l, policy: p, plan: &plan,
		texts:   l.texts.in(request.Locale, request.AcceptLanguage),
		results: make([]*leaky.Result, len(plan.Checks)),
	}
	c.run(ctx)
	d := c.decision()
	if plan.Action == policy.Take {
		c.count()
		c.rememberRefused(&request.Subject, d.Reason)
	}
	return d, &plan, nil
}

// operationCall is one call about an operation.
type operationCall struct {
	*Limiter
	policy   *inForce
	plan     *policy.OperationPlan
	texts    *texts
	results  []*leaky.Result // of each check; nil if no node has decided it
	degraded bool
}

func (c *operationCall) run(ctx context.Context) {
	switch c.plan.Action {
	case policy.Take:
		c.takeAll(ctx)
	case policy.Peek:
		c.decideEach(ctx, leaky.Peek)
	case policy.Succeed, policy.Reset:
		c.decideEach(ctx, leaky.Reset)
	default:
		c.decideEach(ctx, leaky.Take)
	}
}

// takeAll takes all rules or none. A started cooldown cannot be refunded, so takeAll only peeks
// at rules that start one, and starts it once the operation is accepted.
func (c *operationCall) takeAll(ctx context.Context) {
	var starts [][]leaky.Check
	var at [][]int
	for i := range c.plan.Checks {
		if planned := &c.plan.Checks[i]; planned.Rule.Kind == policy.CooldownStart {
			starts, at = append(starts, []leaky.Check{planned.Check}), append(at, []int{i})
			planned.Check.PeekOnly = true
		}
	}
	groups, indexes := c.group()
	results, taken := c.cluster.TakeAll(ctx, new(cluster.Memory), groups, c.policy.options(leaky.TakeAll))
	c.keep(indexes, results)
	if taken && len(starts) > 0 {
		c.keep(at, c.cluster.Decide(ctx, starts, c.policy.options(leaky.Take)))
	}
}

// decideEach has the cluster decide each partition's checks for themselves.
func (c *operationCall) decideEach(ctx context.Context, action leaky.Action) {
	groups, indexes := c.group()
	c.keep(indexes, c.cluster.Decide(ctx, groups, c.policy.options(action)))
}

// group returns the checks by partition, and the index of each in the plan.
func (c *operationCall) group() (groups [][]leaky.Check, indexes [][]int) {
	var g grouping
	for i, planned := range c.plan.Checks {
		g.add(planned.Check, i)
	}
	return g.groups, g.indexes
}

func (c *operationCall) keep(indexes [][]int, groups []cluster.GroupResult) {
	for i, g := range groups {
		c.degraded = c.degraded || g.Degraded
		for j := range g.Results {
			c.results[indexes[i][j]] = &g.Results[j]
		}
		for _, at := range indexes[i][len(g.Results):] { // a ban holds while no node answers
			if check := &c.plan.Checks[at].Check; check.Impossible() {
				c.results[at] = new(check.Rule.Peek(0, 0, check.Cost))
			}
		}
	}
}

// refusal returns the index of the check that refuses, or -1: the first one in the order of the rules,
// but of imposed delays the longest. The reason is not [ReasonBucket] if no bucket has computed the
// refusal, because no node answered or had room for it.
func (c *operationCall) refusal() (at int, reason Reason) {
	for i, r := range c.results {
		switch {
		case r == nil && c.policy.OnUnreachable == policy.UnreachableRefuse:
			return i, ReasonUnreachable
		case r == nil || r.Allowed:
		case r.NoRoom:
			return i, ReasonFull
		case c.plan.Checks[i].Rule.Kind == policy.Imposed:
			return c.longestImposed(i), ReasonBucket
		default:
			return i, ReasonBucket
		}
	}
	return -1, ""
}

// longestImposed returns the imposed delay that refuses for longest, and the first of those
// that look equal: two nodes do not read their clocks at one instant.
func (c *operationCall) longestImposed(first int) int {
	longest := first
	for i, r := range c.results {
		if c.plan.Checks[i].Rule.Kind == policy.Imposed && r != nil && ceilMillis(r.RetryAfter) > ceilMillis(c.results[longest].RetryAfter) {
			longest = i
		}
	}
	return longest
}

// count adds the results to the counters, up to the refusal.
func (c *operationCall) count() {
	at, _ := c.refusal()
	for i, r := range c.results {
		if r != nil && (at < 0 || i <= at) {
			c.policy.countRule(c.plan.Checks[i].Rule, *r)
		}
	}
}

// decision returns what the results amount to. A take lists the rules up to the refusal,
// the other actions list all.
func (c *operationCall) decision() Decision {
	d := Decision{Degraded: c.degraded}
	at, reason := -1, Reason("")
	switch c.plan.Action {
	case policy.Take, policy.Peek, policy.Fail:
		at, reason = c.refusal()
	}
	for i, r := range c.results {
		if r != nil && (c.plan.Action != policy.Take || at < 0 || i <= at) {
			rule := c.plan.Checks[i].Rule
			d.add(rule.Label, rule.Limit(), *r)
		}
	}
	switch {
	case at >= 0 && reason != ReasonBucket:
		d.refuse(reason, c.texts.plain[messageRateLimited], uncomputedWait)
	case at >= 0:
		rule := c.plan.Checks[at].Rule
		c.refuse(&d, rule, &Result{Limit: rule.Limit(), Result: *c.results[at]})
		if rule.Effect != "" && c.plan.Action != policy.Peek {
			d.Effects = []string{rule.Effect}
		}
	}
	if c.plan.SlowMode && c.plan.Action == policy.Peek {
		d.slowMode = c.slowMode()
	}
	return d
}

// refuse writes the refusal of a rule, in its shape.
func (c *operationCall) refuse(d *Decision, rule *policy.OperationRule, r *Result) {
	wait := ceilMillis(r.RetryAfter)
	text := c.texts.of(rule.Code, messageRateLimited, policy.WaitSeconds, wait)
	retryAfter := Header{"Retry-After", wait.wholeSeconds()}
	d.Status, d.Reason = http.StatusBadRequest, ReasonBucket
	switch rule.Shape {
	case policy.ShapeResend:
		d.Status, d.Headers = http.StatusTooManyRequests, []Header{retryAfter}
		d.Body = appendRefusal(nil, rule.Code, text)
		d.Body = append(d.Body, `,"resend_available_in":`+wait.wholeSeconds()+`,"retry_after":`+wait.wholeSeconds()+`}`...)
	case policy.ShapeForm:
		d.Body = c.form(rule, wait)
	case policy.ShapeRoot400:
		d.Body = append(appendRefusal(nil, rule.Code, text), '}')
	case policy.ShapeRoot403:
		d.Status = http.StatusForbidden
		d.Body = append(appendRefusal(nil, rule.Code, text), '}')
	case policy.ShapeSlowMode:
		d.Headers = []Header{retryAfter}
		d.Body = append(appendRefusal(nil, rule.Code, text), `,"retry_after":`...)
		d.Body = append(wait.appendSeconds(d.Body), '}')
	default:
		d.Status = http.StatusTooManyRequests
		d.Headers = c.stateHeaders([]Header{retryAfter, {"X-RateLimit-Scope", rule.Scope.String()}}, r)
		d.Body = appendRateLimited(nil, rule.Code, text, false, wait)
	}
}

const codeForm = "INVALID_FORM_BODY"

// form returns the body of a form's refusal, with one entry.
func (c *operationCall) form(rule *policy.OperationRule, wait millis) []byte {
	path := rule.Path
	if c.plan.Path != "" && c.plan.Path == rule.OtherPath {
		path = rule.OtherPath
	}
	otherwise := messageTooOften
	if rule.WaitUnit == policy.WaitNone {
		otherwise = messageInvalid
	}
	body := append(appendRefusal(nil, codeForm, c.texts.plain[messageForm]), `,"errors":[{"path":`...)
	body = append(fastjson.AppendString(body, path), `,"message":`...)
	body = append(fastjson.AppendString(body, c.texts.of(rule.Code, otherwise, rule.WaitUnit, wait)), `,"code":`...)
	return append(fastjson.AppendString(body, rule.Code), `}]}`...)
}

func (c *operationCall) slowMode() *slowMode {
	s := &slowMode{canBypass: c.plan.Bypass}
	for i, r := range c.results {
		if c.plan.Checks[i].Rule.SlowMode && r != nil {
			s.wait = ceilMillis(r.RetryAfter)
		}
	}
	if s.wait > 0 {
		s.nextAt = c.Instant(s.wait.duration())
	}
	return s
}
