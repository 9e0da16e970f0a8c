package model

import (
	"slices"
	"time"
)

// grace is the time after which the renewal of a lease is overdue, and also the time that it then still gets.
const grace = 5 * time.Second

// leases is what weir knows of the slots whose senders have promised to renew them.
type leases struct {
	holds    map[string]bool // holds says of each hold whether it is a lease.
	arrivals []time.Time     // arrivals has the instants at which any request for slots has arrived.
}

// noteArrival notes a request. It may have reached the partition of any concurrency limit, if it has one among its checks.
func (l *leases) noteArrival(checks []*check, now time.Time) {
	if slices.ContainsFunc(checks, func(c *check) bool { return c.Kind == Hold }) {
		l.arrivals = append(l.arrivals, now)
	}
}

// lapse frees the slots of the check's count whose senders have fallen silent. Silence counts only after a request has shown that
// weir could be reached. A request for another count may show that, too, and weir remembers only one arrival in each grace. So
// there is a time in which a slot may have lapsed, but need not.
func (c *check) lapse() {
	isShownBy := func(arrivals []time.Time, silentUntil time.Time) bool {
		return slices.ContainsFunc(arrivals, func(at time.Time) bool { return at.After(silentUntil) && !at.Add(grace).After(c.now) })
	}
	c.count.ledger = slices.DeleteFunc(c.count.ledger, func(t take) bool {
		if !c.leases.holds[t.hold] || !t.returns.After(c.now) {
			return false
		}
		hasLapsed := isShownBy(c.count.arrivals, t.at.Add(2*grace))
		if !hasLapsed && isShownBy(c.leases.arrivals, t.at.Add(grace)) {
			c.count.unsure = true
		}
		return hasLapsed
	})
	c.count.arrivals = append(c.count.arrivals, c.now)
}
