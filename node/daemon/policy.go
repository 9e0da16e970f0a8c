package daemon

import (
	"fmt"

	"weir/policy"
)

// checkPolicy refuses a policy at the start, at a reload, or in a preview.
func (c Config) checkPolicy(p *policy.Policy) error {
	if err := c.checkStorage(p); err != nil || c.CheckPolicy == nil {
		return err
	}
	return c.CheckPolicy(p)
}

// checkStorage refuses a limit of a day or more that a stop would lose, unless the operator accepts that.
func (c Config) checkStorage(p *policy.Policy) error {
	if !c.LacksStorage {
		return nil
	}
	return RefuseLongLimits(p)
}

// RefuseLongLimits returns the error with which a node that lacks storage refuses a policy, or nil.
func RefuseLongLimits(p *policy.Policy) error {
	long := p.LongLimit()
	if long == "" {
		return nil
	}
	return fmt.Errorf("a stop would lose the counts of %q, which last a day or more; "+
		"start weir with --snapshot FILE, or for a trial with --in-memory", long)
}
