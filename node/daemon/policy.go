package daemon

import (
	"fmt"

	"weir/policy"
)

// validatePolicy refuses a policy at the start, at a reload, or in a preview.
func (c Config) validatePolicy(p *policy.Policy) error {
	if err := c.validateStorage(p); err != nil || c.ValidatePolicy == nil {
		return err
	}
	return c.ValidatePolicy(p)
}

// validateStorage refuses a limit of a day or more that a stop would lose, unless the operator accepts that.
func (c Config) validateStorage(p *policy.Policy) error {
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
