package limiter

import (
	"time"

	"weir/limiter/customers"
	"weir/policy"
)

// blockOfAddress returns for how long an operator's block refuses the operation. Only a block of an address or a network applies,
// and only to a subject without an account, as with routes. A block never stops what a handler reports, such as fail.
func (c *operationCall) blockOfAddress() time.Duration {
	subject := &c.request.Subject
	asks := c.plan.Action == policy.Take || c.plan.Action == policy.Peek
	if !asks || subject.Account != "" || len(c.plan.Checks) == 0 || !c.engine.Cluster.HasBlocks() {
		return 0
	}
	from := &policy.Caller{IP: subject.IP}
	caller, err := c.policy.Caller(c.engine.Keys, from)
	if err != nil { // The subject has no address.
		return 0
	}
	return max(c.engine.Cluster.Blocked(caller), c.engine.Cluster.Blocked(c.engine.Keys.GroupHash(from)))
}

// refuseBlocked returns the decision for a blocked address, and counts a take in the statistics.
func (c *operationCall) refuseBlocked() (d Decision) {
	wait := ceilMillis(c.blocked)
	d.refuse(ReasonBlocked, policy.ScopeUser, c.texts.plain[rateLimited(wait)], wait)
	if c.plan.Action == policy.Take {
		from := &policy.Caller{IP: c.request.Subject.IP}
		caller, _ := c.policy.Caller(c.engine.Keys, from) // A blocked subject has an address.
		refused := &customers.Refused{Reason: ReasonBlocked, From: from, Namespace: c.plan.Namespace.Name}
		c.observeTake(&take{caller: caller, refused: refused}, nil)
	}
	return d
}
