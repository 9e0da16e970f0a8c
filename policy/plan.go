package policy

import (
	"net/netip"
	"slices"

	"weir/leaky"
)

// Plan holds the checks that decide a request, and what the answer depends on besides.
type Plan struct {
	Action         leaky.Action  // for all checks
	Forbidden      bool          // the answer is a 403, and there are no checks
	Caller         uint64        // hash of the caller; 0 without checks
	Checks         []leaky.Check // in order; without any, the request is allowed
	Buckets        []*Bucket     // of each check
	RevokeSession  bool          // a refusal by the global bucket ends the caller's session
	SuccessHeaders bool          // the answer has rate-limit headers even if the request is allowed

	byEmail int     // index of the first check of an e-mail bucket
	matches []match // of a path; memory for PlanPath
}

// CallerChecks returns the checks of the caller's buckets. They share a partition.
func (p *Plan) CallerChecks() []leaky.Check { return p.Checks[:p.byEmail] }

// EmailChecks returns the checks of the buckets of an e-mail address. They share a
// partition, and only count if the caller's buckets allow the request.
func (p *Plan) EmailChecks() []leaky.Check { return p.Checks[p.byEmail:] }

// Reset empties the plan. It keeps the memory for the next [Policy.Plan].
func (p *Plan) Reset() {
	*p = Plan{Checks: p.Checks[:0], Buckets: p.Buckets[:0], matches: p.matches[:0]}
}

// Plan fills an empty plan with the checks that decide a request: those of the global bucket,
// of the route's buckets, then of the buckets of the e-mail address. After an error, which is
// of type *FieldError, the plan has no checks.
func (p *Policy) Plan(plan *Plan, keys Keys, req *Request) error {
	if err := req.check(); err != nil {
		return err
	}
	action, err := req.action()
	if err != nil {
		return err
	}
	plan.Action = action
	return p.planOne(plan, keys, req)
}

// PlanPath is [Policy.Plan] for a request that has neither a route nor buckets. The target is
// the path from the client, optionally with a query. The request counts against the buckets of
// all routes that servers can find for it, but only once against each bucket. Without a route,
// only the global bucket counts.
func (p *Policy) PlanPath(plan *Plan, keys Keys, req *Request, method, target string) error {
	var err error
	if plan.matches, err = p.appendMatches(plan.matches, method, target); err != nil {
		return err
	}
	if err := req.Caller.check(); err != nil {
		return err
	}
	for _, m := range plan.matches {
		req.Route, req.Params = "", m.params
		if m.route != nil {
			req.Route = m.route.Name
		}
		known := len(plan.Checks)
		if err := p.planOne(plan, keys, req); err != nil {
			return err
		}
		plan.dropRepeated(known)
	}
	if len(plan.matches) > 1 && len(plan.Checks) > 1+MaxRouteBuckets {
		plan.Reset()
		return errAmbiguous
	}
	return nil
}

// dropRepeated drops the checks from that index on that the plan has before it, too.
func (p *Plan) dropRepeated(from int) {
	kept := from
	for i := from; i < len(p.Checks); i++ {
		c := &p.Checks[i]
		if !slices.ContainsFunc(p.Checks[:from], func(k leaky.Check) bool { return k.Partition == c.Partition && k.Fingerprint == c.Fingerprint }) {
			p.Checks[kept], p.Buckets[kept] = *c, p.Buckets[i]
			kept++
		}
	}
	p.Checks, p.Buckets, p.byEmail = p.Checks[:kept], p.Buckets[:kept], kept
}

// planOne adds the checks of one request to the plan. There are none if the answer is a 403, or
// if no limit applies to the caller or the route.
func (p *Policy) planOne(plan *Plan, keys Keys, req *Request) error {
	var room [8]*Bucket
	route, buckets, err := p.appendBuckets(room[:0], req)
	if err != nil {
		return err
	}
	if err := p.checkLimits(req); err != nil {
		return err
	}
	if p.isIgnored(req.Test) {
		return nil
	}
	addr, usable := parseAddress(req.Caller.IP)
	if !usable && (req.Caller.Account == "" || p.ClientIP.Required) {
		plan.Forbidden = true
		return nil
	}
	if req.Caller.hasFlag(p.BypassFlag) || p.Switches.DisableRateLimits || route != nil && len(route.Buckets) == 0 {
		return nil
	}
	isBot, hasAccount := req.Caller.isBot(), req.Caller.Account != ""
	plan.RevokeSession = hasAccount && !isBot && req.Caller.credential() == CredentialSession
	plan.SuccessHeaders = isBot || !hasAccount && isWebhook(route, req.Params)
	p.addChecks(plan, keys, req, addr, route, buckets)
	return nil
}

// isWebhook reports whether the path of a request has the ID of a webhook and its token.
func isWebhook(route *Route, params map[string]string) bool {
	const id, token = "webhook_id", "token"
	if route != nil {
		return route.HasParam(id) && route.HasParam(token)
	}
	return params[id] != "" && params[token] != ""
}

// appendBuckets appends the buckets that a request counts against. The route is nil if the
// request names the buckets itself.
func (p *Policy) appendBuckets(dst []*Bucket, req *Request) (*Route, []*Bucket, error) {
	for _, condition := range req.When {
		if !p.conditions[condition] {
			return nil, nil, fieldErrorf("when", "no route of the policy has the condition %.120q", condition)
		}
	}
	route, ok := p.Route(req.Route)
	if !ok && req.Route != "" {
		return nil, nil, fieldErrorf("route", "unknown route %.120q", req.Route)
	}
	if ok {
		for _, b := range route.Buckets {
			if b.Condition == "" || slices.Contains(req.When, b.Condition) {
				dst = append(dst, b.Bucket)
			}
		}
	}
	for _, name := range req.Buckets {
		b, ok := p.Bucket(name)
		if !ok {
			return nil, nil, fieldErrorf("buckets", "unknown bucket %.120q", name)
		}
		dst = append(dst, b)
	}
	for _, b := range dst {
		for _, name := range b.Placeholders {
			if _, ok := req.Params[name]; !ok && (route == nil || route.HasParam(name)) {
				return nil, nil, fieldErrorf("params."+name, "missing; the bucket %q is counted for each", b.Name)
			}
		}
	}
	return route, dst, nil
}

// isIgnored reports whether a policy in test mode ignores the request.
func (p *Policy) isIgnored(test *Test) bool { return p.TestMode && (test == nil || !test.Enforce) }

// checkTest returns an error if the policy does not allow the member test of a request.
func (p *Policy) checkTest(test *Test) error {
	switch {
	case test == nil:
	case !p.TestMode:
		return fieldErrorf("test", "the policy is not in test mode")
	case test.GlobalLimit != nil && *test.GlobalLimit < 1:
		return fieldErrorf("test.global_limit", "%d is below 1", *test.GlobalLimit)
	}
	return nil
}

// addChecks adds a check for the global bucket, unless all buckets are exempt from it, and
// one for each of the buckets that the action touches.
func (p *Policy) addChecks(plan *Plan, keys Keys, req *Request, addr netip.Addr, route *Route, buckets []*Bucket) {
	var room [512]byte
	subject := req.Caller.appendCaller(room[:0], addr)
	hash, anonymous := keys.hashSubject(subject), req.Caller.Account == ""
	plan.Caller = hash
	add := func(b *Bucket) {
		if !req.touches(b, plan.Action) {
			return
		}
		key := appendBucket(subject, b, b.Window(), route, req.Params)
		check := keys.check(hash, key, anonymous, b.ruleFor(req), p.formers[b.Name])
		check.Cost, check.Shadow = req.units(b), b.Shadow
		plan.Checks, plan.Buckets = append(plan.Checks, check), append(plan.Buckets, b)
	}
	if p.Global != nil && !allExempt(buckets) {
		add(p.Global)
	}
	for _, b := range buckets {
		if b.KeyedBy == ByCaller {
			add(b)
		}
	}
	plan.byEmail = len(plan.Checks)
	email, ok := hashEmail(req.Email)
	if !ok {
		return
	}
	subject = appendPart(appendPart(room[:0], "email"), email[:])
	hash, anonymous = keys.hashSubject(subject), true
	for _, b := range buckets {
		if b.KeyedBy == ByEmail {
			add(b)
		}
	}
}

// allExempt reports whether all buckets are exempt from the global one.
func allExempt(buckets []*Bucket) bool {
	for _, b := range buckets {
		if !b.ExemptFromGlobal {
			return false
		}
	}
	return len(buckets) > 0
}
