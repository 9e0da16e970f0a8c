package main

import (
	"fmt"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/turns"
)

// singleName begins the rows of the part single.
const singleName = "single calls"

// singleCalls compares the README's request and the chat route without batches and pipelines, as proxies send them.
func (c *comparison) singleCalls() error {
	redis := askedBy(client.RedisSingle, c.redisWithReplica)
	p := pairing{name: singleName, language: golang}
	err := c.compareLayouts(p, client.WeirSingle, readmePolicy, redis, onConnections(64, single64), onConnections(600, single600))
	if err != nil {
		return err
	}
	return c.compareChat(p, client.WeirSingle, redis, onConnections(64, single64))
}

func onConnections(n int, throughput *measure) step {
	name := fmt.Sprint(n, " connections: ")
	return step{fmt.Sprint(n), func(p *pairing) error {
		run, err := p.saturating(n)
		if err != nil {
			return err
		}
		return p.measure(run, throughput,
			&measure{name + "servers' CPU µs per decision", turns.ServerCPU, true},
			&measure{name + "generator's CPU µs per decision", turns.ClientCPU, true})
	}}
}
