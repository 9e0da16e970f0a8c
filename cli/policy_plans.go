package cli

// The reports of weir policy check plan requests as a node does, so that they have no idea of their own of what weir would do.

import (
	"math"
	"slices"
	"time"

	"weir/policy"
)

// fullRequest returns a request that meets all conditions of the route, and has everything that its buckets can count by, except
// an account.
func fullRequest(ns *policy.Namespace, route *policy.Route) policy.Request {
	req := policy.Request{
		Namespace: ns.Name, Route: route.Name, Params: make(map[string]string), Email: "a@example.com", CanWait: true,
		Caller: policy.Caller{Application: "1", IP: "2001:db8:ffff::1"},
	}
	if ns.TestMode {
		req.Test = &policy.Test{Enforce: true}
	}
	for _, b := range route.Buckets {
		if b.Condition != "" {
			req.When = append(req.When, b.Condition)
		}
		for _, name := range slices.Concat(b.Bucket.KeyParams, b.Bucket.Placeholders) {
			req.Params[name] = "1"
		}
	}
	return req
}

// plansOf plans the request with and without an account. The second plan is missing if the route needs an account.
func plansOf(p *policy.Policy, req policy.Request) (plans []*policy.Plan) {
	keys := policy.NewKeys([16]byte{}, math.MaxInt32) // With so many partitions, only equal keys share one.
	for _, account := range []string{"1", ""} {
		req.Caller.Account = account
		plan := new(policy.Plan)
		if p.Plan(plan, keys, &req, policy.Arrival{Now: time.Now}) == nil {
			plans = append(plans, plan)
		}
	}
	return plans
}
