package main

import "weir/bench/client"

// clusterTargets are the targets of the README's request, for weir ÷ Redis Cluster.
var clusterTargets = map[*measure]float64{returningLatency: 0.85, serversCPU: 0.95, throughput64: 2, throughput512: 2.5}

// peers compares the README's request with limiters that, like weir, divide their keys among three servers.
func (c *comparison) peers() error {
	byOrg, err := c.policyWithUsersByOrg()
	if err != nil {
		return err
	}
	weir := func(policy string) starter {
		return func() (*target, error) { return c.startWithDisks(c.weir, 3, policy) }
	}
	redisCluster := func(kind string) starter {
		return func() (*target, error) { return c.startRedisCluster(kind) }
	}
	gubernator := func(mode string) starter {
		return func() (*target, error) { return c.startGubernator(mode) }
	}
	for _, peer := range []struct {
		name    string
		targets map[*measure]float64
		sides   []starter
	}{
		{"Redis Cluster", clusterTargets, []starter{weir(readmePolicy), redisCluster(client.RedisCluster)}},
		{"Redis Cluster, users keyed by organisation", nil, []starter{weir(byOrg), redisCluster(client.RedisClusterTagged)}},
		{"Gubernator", nil, []starter{weir(readmePolicy), gubernator("batching"), gubernator("no-batching")}},
	} {
		p := pairing{name: peer.name, language: golang, workload: readmeRequest, targets: peer.targets}
		if err := c.compare(p, peer.sides, (*pairing).returningCallers, (*pairing).concurrent64, (*pairing).concurrent512); err != nil {
			return err
		}
	}
	return nil
}
