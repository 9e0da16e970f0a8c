package policy

import (
	"time"

	"weir/leaky"
)

// This file counts the descriptors of a domain with fixed windows as envoyproxy/ratelimit does: each count starts
// again from 0 at every multiple of its unit since 1970. Such a count is a period, so holders need nothing new for it.

// FixedWindowRule converts a descriptor's rule to the rule of a period with the same limit and length.
func FixedWindowRule(r leaky.Rule) leaky.Rule {
	kind, _ := leaky.ChooseKind(leaky.FieldPeriod)
	rule, _ := leaky.NewRule(kind.Kind, r.Limit(), r.Window()) // A period accepts every unit and limit.
	return rule
}

// InFixedWindow directs the check of a descriptor to the count of the window that contains now.
func InFixedWindow(c *leaky.Check, now time.Time) {
	c.Rule = FixedWindowRule(c.Rule)
	seconds := int64(c.Rule.Window() / time.Second)
	end := time.Unix((now.Unix()/seconds+1)*seconds, 0)
	if c.Rule.IsSubMinutePeriod() {
		c.InZone(end)
	}
	c.InPeriod(end, now)
}
