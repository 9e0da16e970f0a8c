package daemon

import (
	"fmt"
	"slices"

	"weir/policy"
)

// checkPolicy refuses a policy at the start or at a reload.
func (c Config) checkPolicy(p *policy.Policy) error {
	if err := c.checkStorage(p); err != nil || c.CheckPolicy == nil {
		return err
	}
	return c.CheckPolicy(p)
}

// checkStorage refuses a long quota that a stop would lose, unless the operator accepts that.
func (c Config) checkStorage(p *policy.Policy) error {
	long := slices.IndexFunc(p.Buckets, (*policy.Bucket).IsLongQuota)
	if long < 0 || !c.LacksStorage {
		return nil
	}
	return fmt.Errorf("a stop would lose the counts of the quota %q; start weir with --snapshot FILE, or for a trial with --in-memory",
		p.Buckets[long].Name)
}
