package cluster

import (
	"sync/atomic"
	"time"
)

// Stats counts events since the start of a Cluster.
type Stats struct {
	Local        atomic.Int64          // Local counts the groups of this node's callers that it first tried to decide itself.
	Forwarded    atomic.Int64          // Forwarded counts the groups of this node's callers that it first sent to another node.
	Replica      atomic.Int64          // Replica counts the groups that a node other than the owner decided after a failure.
	Cached       atomic.Int64          // Cached counts the groups that a cached refusal has refused, without a call.
	Undone       atomic.Int64          // Undone counts the checks that were refunded because their transaction was refused.
	Degraded     [reasons]atomic.Int64 // Degraded counts the groups with a degraded result, by Reason.
	CountsCopied atomic.Int64          // CountsCopied counts the counts sent to build copies, for handovers and new replicas.
	HandedOver   atomic.Int64          // HandedOver counts the partitions handed over to their owner.
	TakenOver    atomic.Int64          // TakenOver counts the partitions taken from a failed holder.
	Dropped      atomic.Int64          // Dropped counts the counters of periods dropped because a node was crowded.
	Purged       atomic.Int64          // Purged counts the counters of periods dropped by [Cluster.Purge].
}

// Stats returns the counters of the cluster.
func (c *Cluster) Stats() *Stats { return &c.stats }

// Reason says why a result is degraded.
type Reason uint8

const (
	ReasonUnavailable Reason = iota // The connection was missing or broke, or the answer was invalid.
	ReasonTimeout                   // No answer came within the forward timeout.
	ReasonOverloaded                // Too many calls to one node were under way.
	ReasonNoHolder                  // No node that answered knows the holder.
	ReasonFailover                  // A replica has taken over, and may lack the holder's last changes.
	ReasonAlone                     // This node sees no other member, although others may still decide.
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
	Lag          time.Duration // Lag is the age of the oldest change that a replica lacks.
	Admitted     int64         // Admitted is the number of units that no copy has. A crash would let callers spend them again.
	Unreplicated int           // Unreplicated is the number of partitions without a replica, which a crash would lose.
	Held         int           // Held is the number of partitions that this node holds.
	Unheld       int           // Unheld is the number of partitions whose holder this node has sought for unheldFor.
	Moving       int           // Moving is the number of partitions that are being copied or handed over.
	// Inherited is the number of words that partitions keep besides their counts, as a record of what earlier holders had
	// counted. They take memory until the copies of missing nodes are merged.
	Inherited int
}

// unheldFor is how long a partition must lack a holder to count as unheld. Any failure that nodes can handle is over sooner.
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
