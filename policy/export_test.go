package policy

// EmptyPlan returns the plan of a request in the default namespace that counts in nothing.
func EmptyPlan(p *Policy, route string) Plan {
	return Plan{Namespace: &p.Namespace, Route: route, policy: p, catalog: &p.local}
}
