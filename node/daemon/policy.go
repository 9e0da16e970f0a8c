package daemon

import (
	"fmt"

	"weir/policy"
)

// validatePolicy returns an error if the node must refuse a policy. It applies at the start, at a reload, and in a preview.
func (c Config) validatePolicy(p *policy.Policy) error {
	if err := c.CheckSuits(p); err != nil || c.ValidatePolicy == nil {
		return err
	}
	return c.ValidatePolicy(p)
}

// CheckSuits returns an error if a policy, or one file of a folder, does not suit the fields LacksStorage and ForwardAuth.
func (c Config) CheckSuits(p *policy.Policy) error {
	if c.LacksStorage {
		if long := p.LongLimit(); long != "" {
			return fmt.Errorf("a stop would lose the counts of %q, which last a day or more; "+
				"start weir with --snapshot FILE, or for a trial with --in-memory", long)
		}
	}
	if c.ForwardAuth {
		return refuseRefundsToStrangers(p)
	}
	return nil
}

// refuseRefundsToStrangers returns an error if a bucket relies on a refund to keep strangers from spending a customer's count.
// Forward auth sees no response, so it refunds nothing.
func refuseRefundsToStrangers(p *policy.Policy) error {
	for ns := range p.Namespaces() {
		for _, route := range ns.Routes {
			for _, listed := range route.Buckets {
				if b := listed.Bucket; costsCustomers(listed) && b.RefundsStrangers() && b.IsKeyedByPath(route) {
					return fmt.Errorf("forward auth cannot refund a 4xx, so a stranger could spend a customer's %q on %q; "+
						"let your proxy check membership before it asks weir, and remove the 4xx from refund_on; "+
						"or use weir proxy or the middleware, on nodes without --forward-auth", b.Name, route.Name)
				}
			}
		}
	}
	return nil
}

// costsCustomers reports whether the calls of forward auth can get a customer refused or billed in a bucket. They meet no condition.
func costsCustomers(listed policy.RouteBucket) bool {
	return listed.Condition == "" && (!listed.Bucket.Shadow || listed.Bucket.Report)
}
