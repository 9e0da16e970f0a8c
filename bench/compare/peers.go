package main

import "weir/bench/compare/client"

// peers compares the README's request with limiters that, like weir, divide their keys among three servers.
func (c *comparison) peers() error {
	byOrg, err := c.policyWithUsersByOrg()
	if err != nil {
		return err
	}
	version, err := c.gubernatorVersion()
	if err != nil {
		return err
	}
	c.report.AddPeer(c.part, version)
	weir := func(policy string) starter {
		return func() (*target, error) { return c.startWithDisks(c.weir, 3, policy) }
	}
	redisCluster := func(kind string) starter {
		return func() (*target, error) { return c.startRedisCluster(kind) }
	}
	gubernator := func(batches, kind, mode string) starter {
		return func() (*target, error) { return c.startGubernator("Gubernator with "+batches, kind, mode) }
	}
	for _, peer := range []struct {
		name  string
		sides []starter
	}{
		{"Redis Cluster", []starter{weir(readmePolicy), redisCluster(client.RedisCluster)}},
		{"Redis Cluster with hash tags", []starter{weir(byOrg), redisCluster(client.RedisClusterTagged)}},
		{"Gubernator", []starter{
			weir(readmePolicy),
			gubernator("no batches", gubernatorKind, "no-batching"),
			gubernator("peer batches", gubernatorKind, "batching"),
			gubernator("client batches", gubernatorBatchKind, "no-batching"),
			gubernator("client and peer batches", gubernatorBatchKind, "batching"),
		}},
	} {
		p := pairing{name: peer.name, language: golang}
		if err := c.compare(p, peer.sides, usualSteps...); err != nil {
			return err
		}
	}
	return nil
}
