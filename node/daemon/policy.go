package daemon

import (
	"fmt"

	"weir/policy"
)

// validatePolicy returns an error if the node must refuse a policy. It applies at the start, at a reload, and in a preview.
func (c Config) validatePolicy(p *policy.Policy) error {
	if err := c.validateStorage(p); err != nil || c.ValidatePolicy == nil {
		return err
	}
	return c.ValidatePolicy(p)
}

// validateStorage refuses a policy with a limit of a day or more if a stop would lose its counts, unless the operator has
// accepted that.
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
