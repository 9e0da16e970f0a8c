package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"weir/cluster"
	"weir/cluster/txn"
	"weir/leaky"
	"weir/node"
	"weir/node/daemon"
	"weir/policy/file"
)

// openNode starts a single node with a stopped clock.
func openNode() (*node.Node, error) {
	rules, err := file.Default()
	if err != nil {
		return nil, err
	}
	return daemon.Open(context.Background(), daemon.Config{Config: node.Config{
		Policy: rules, Now: func() time.Time { return time.Unix(0, begin) },
	}})
}

// fill takes from new keys, in batches.
func fill(c *cluster.Cluster, keys uint64, rule leaky.Rule) error {
	const batch = 1000
	var mu sync.Mutex
	var failed error
	inParallel(goroutines, func(worker int) {
		checks := make([]leaky.Check, batch)
		for from := uint64(worker) * batch; from < keys; from += goroutines * batch {
			groups := make([][]leaky.Check, min(batch, keys-from))
			for i := range groups {
				key := fingerprint(from + uint64(i))
				checks[i] = leaky.Check{Partition: uint32(key % partitions), Fingerprint: key, Rule: rule, Cost: 1}
				groups[i] = checks[i : i+1]
			}
			take := txn.Round{Action: leaky.Take, Options: txn.Options{OnUnreachable: txn.Allow}}
			for _, out := range c.NewStore().Decide(context.Background(), groups, take) {
				if out.Degraded || len(out.Results) != 1 || !out.Results[0].Allowed {
					mu.Lock()
					failed = fmt.Errorf("the answer to a fresh key is %+v", out)
					mu.Unlock()
					return
				}
			}
		}
	})
	words := keys
	if rule.Kind() >= leaky.Fixed {
		words *= 2 // a head and a count
	}
	if live := uint64(c.LiveCounts()); failed == nil && live != words {
		return fmt.Errorf("%d words live, not %d", live, words)
	}
	return failed
}
