package weir

import "time"

// The slots of a permit are a lease: the take promises a renewal every three seconds, so a node can free them soon after this
// process has died. Slots that [Client.Keep] renews are no lease, because their take cannot know that Keep will follow.

const (
	// leaseInterval is the longest time between two renewals of a lease.
	leaseInterval = 3 * time.Second
	// leaseGrid is the distance of the instants at which leases are renewed, so that many renewals share one call.
	leaseGrid = 250 * time.Millisecond
)

// untilRenewal returns the time from now until the next renewal. Slots survive one failed renewal.
func (s *slots) untilRenewal() time.Duration {
	interval := max(s.holdFor/3, time.Millisecond)
	if !s.isLease || interval < leaseInterval {
		return interval
	}
	return leaseInterval - time.Duration(time.Now().UnixNano())%leaseGrid
}
