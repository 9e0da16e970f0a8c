package cluster

import (
	"sync/atomic"
	"time"
)

// Stats counts events since the start of a Cluster.
type Stats struct {
	Local        atomic.Int64          // groups of this node's callers that it tried to decide itself first
	Forwarded    atomic.Int64          // groups of this node's callers that it sent to another node first
	Replica      atomic.Int64          // local and forwarded groups that another node than the owner decided after a failure
	Cached       atomic.Int64          // groups refused because of a recent refusal, without a call
	Undone       atomic.Int64          // checks taken and refunded, because another check of their call was refused
	Degraded     [reasons]atomic.Int64 // Degraded counts the groups with a degraded result, by Reason.
	CountsCopied atomic.Int64          // counts sent to build copies, before partitions are handed over or replicated
	HandedOver   atomic.Int64          // partitions handed over to their owner
	TakenOver    atomic.Int64          // partitions taken from a holder that failed
	Opened       atomic.Int64          // partitions opened because no node held them, as at the first start
	Dropped      atomic.Int64          // counters of periods dropped because a node was crowded
	Purged       atomic.Int64          // counters of periods dropped by [Cluster.Purge]
}

// Stats returns the counters of the cluster.
func (c *Cluster) Stats() *Stats { return &c.stats }

// Reason says why a result is degraded.
type Reason uint8

const (
	ReasonUnavailable Reason = iota // no connection, or it broke before the answer, or the answer was invalid
	ReasonTimeout                   // no answer within the forward timeout
	ReasonOverloaded                // too many calls to one node at the same time
	ReasonNoHolder                  // no node that answered knows the holder
	ReasonFailover                  // a replica has taken over, and may lack the holder's last changes
	ReasonAlone                     // this node sees no other member, which may still decide
	reasons
)

// Reasons returns every reason, in the order of Stats.Degraded.
func Reasons() []Reason {
	return []Reason{ReasonUnavailable, ReasonTimeout, ReasonOverloaded, ReasonNoHolder, ReasonFailover, ReasonAlone}
}

// String returns the reason as metrics and logs spell it. ReasonNoHolder keeps its old label, not_owner,
// for existing dashboards.
func (r Reason) String() string {
	return [reasons]string{"unavailable", "timeout", "overloaded", "not_owner", "failover", "alone"}[r]
}

// LiveCounts returns the number of counts in the partitions that this node holds. It includes
// expired counts that have not been swept yet.
func (c *Cluster) LiveCounts() int {
	n, now := 0, c.now()
	for i := range c.partitions {
		if p := &c.partitions[i]; p.status(now).Holds {
			n += p.Table().Len()
		}
	}
	return n
}

// Replication describes the state of the copies.
type Replication struct {
	Lag          time.Duration // greatest lag of any copy
	Admitted     int64         // units that no copy has; without them callers could exceed their limits after a crash
	Unreplicated int           // partitions without a copy; a crash would lose them
	Held         int           // partitions that this node holds
	Unheld       int           // partitions for which it has looked for a holder for five seconds or more
	Moving       int           // partitions that are being copied or handed over
	Inherited    int           // words kept apart since a failure, until the missing copies are merged
}

// unheldFor is longer than a partition lacks a holder after any failure that nodes can handle.
const unheldFor = 5 * time.Second

// Replication returns the current state of the copies.
func (c *Cluster) Replication() Replication {
	var r Replication
	now := c.now()
	for i := range c.partitions {
		s := c.partitions[i].status(now)
		r.Lag = max(r.Lag, s.Lag)
		r.Admitted += s.Admitted
		r.Inherited += s.Inherited
		if s.Unreplicated {
			r.Unreplicated++
		}
		if s.Holds {
			r.Held++
		}
		if s.Unheld >= unheldFor {
			r.Unheld++
		}
		if s.Moving {
			r.Moving++
		}
	}
	return r
}
