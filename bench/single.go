package main

import (
	"fmt"

	"weir/bench/client"
)

// singleCalls compares the README's request without batches and pipelines, as proxies send it.
func (c *comparison) singleCalls() error {
	redis := askedBy(client.RedisSingle, c.redisWithReplica)
	p := pairing{name: "single calls", language: golang}
	return c.compareLayouts(p, client.WeirSingle, readmePolicy, redis, onConnections(64), onConnections(600))
}

func onConnections(n int) step {
	name := fmt.Sprint(n, " connections: ")
	return step{fmt.Sprint(n), func(p *pairing) error {
		run, err := p.saturating(n)
		if err != nil {
			return err
		}
		// Calls that are under way at either end of a run do not count, and here they take long.
		return p.measureFor(2*p.duration, run,
			&measure{name + "decisions/s", decisions, false},
			&measure{name + "servers' CPU µs per decision", cpu, true},
			&measure{name + "generator's CPU µs per decision", clientCPU, true})
	}}
}
