package cluster

import (
	"context"

	"weir/cluster/txn"
	"weir/leaky"
	"weir/ring"
)

// A node asks at most three others for one decision: the node that should hold the partition, the holder which that one
// names, and the replica if one of them does not answer. If none of them knows the holder, for example when two nodes
// have just joined, the node searches for it. Pauses of the asking node do not count towards its timeout, so they cause
// no retry.

// txnStore is the cluster as the store of one executor.
type txnStore struct {
	cluster *Cluster
	memory  *Memory
	replies []txn.Reply
}

// NewStore returns a store for one of the limiter's executors.
func (c *Cluster) NewStore() txn.Store { return &txnStore{cluster: c, memory: new(Memory)} }

func (s *txnStore) NearLimit() *txn.NearLimit { return &s.cluster.nearLimit }

func (s *txnStore) Lacks(partition uint32, fingerprints []uint64) bool {
	if partition >= ring.Partitions {
		return false
	}
	p := &s.cluster.partitions[partition]
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.Decides(s.cluster.now()) && txn.Lacks(p.Table(), fingerprints)
}

func (s *txnStore) Decide(ctx context.Context, groups [][]leaky.Check, round txn.Round) []txn.Reply {
	opts := Options{
		Action: round.Action, CachedRefusals: round.Cached, MoreFollows: round.MoreFollows,
		ChargeAside: round.ChargesRefuse && round.Action == leaky.Charge,
	}
	if round.DecideAlone && round.Action != leaky.Refund { // the units are at the holder
		opts.Unreachable = DecideAlone
	}
	if round.Undoes {
		s.cluster.stats.Undone.Add(int64(len(groups)))
	}
	s.replies = s.replies[:0]
	for _, r := range s.cluster.DecideInto(ctx, s.memory, groups, opts) {
		s.replies = append(s.replies, txn.Reply{Results: r.Results, Degraded: r.Degraded, Unreached: r.Unreached})
	}
	return s.replies
}
