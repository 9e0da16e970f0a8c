package cluster

import (
	"slices"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/ring"
	"weir/rpc"
)

// store is the cluster as the [txn.Store] of one executor. It reuses its slices in each call of Decide, which is in decide.go.
type store struct {
	cluster *Cluster
	// replies has the reply for each group of the present call. Decide returns it.
	replies   []txn.Reply
	results   []leaky.Result // results is the memory behind the Results of all replies.
	groups    []group        // groups has the groups of this round that decideHeld could not decide.
	undecided []*group       // undecided points to the elements of groups that are not done yet.
	// deliveries has the undecided groups, sorted into one list for each node that gets them next.
	deliveries []delivery
	// calls has one call for each of these nodes, so that all are sent at once without further goroutines.
	calls []rpc.Call
}

// NewStore returns a store that decides at the holders of the partitions. Reusing it saves allocations.
func (c *Cluster) NewStore() txn.Store { return &store{cluster: c} }

func (s *store) NearLimit() *txn.NearLimit { return &s.cluster.nearLimit }

// Lacks implements [txn.Store]. It can answer true only for a partition that this node decides.
func (s *store) Lacks(partition uint32, fingerprints []uint64) bool {
	if partition >= ring.Partitions {
		return false
	}
	p := &s.cluster.partitions[partition]
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.Decides(s.cluster.now()) && txn.Lacks(p.Table(), fingerprints)
}

// reset prepares an empty reply for each group, with capacity for the results of its checks.
func (s *store) reset(groups [][]leaky.Check) {
	checks := 0
	for _, g := range groups {
		checks += len(g)
	}
	s.results = slices.Grow(s.results[:0], checks)
	s.replies, s.groups, s.undecided = s.replies[:0], s.groups[:0], s.undecided[:0]
	room := s.results
	for _, g := range groups {
		n := len(g)
		s.replies = append(s.replies, txn.Reply{Results: room[:0:n]})
		room = room[n:n]
	}
}
