package main

import (
	"net"
	"time"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/process"
	"weir/bench/compare/internal/relay"
	"weir/bench/compare/internal/turns"
)

// roundTrip is that between any two hosts of the part delay.
const roundTrip = 5 * time.Millisecond

// farHost is where relays listen, at the ports of their servers. Nodes advertise it, so they reach each other through them.
const farHost = "127.0.0.2"

var (
	farMedian = &measure{"returning callers: p50 (µs)", turns.P50, true}
	farTail   = &measure{"returning callers: p99 (µs)", turns.P99, true}
	farNew    = &measure{"new callers: p99 (µs)", turns.P99, true}
)

// delay measures the README's request on a slow network, in two partitions and in one.
func (c *comparison) delay() error {
	onePartition, err := c.policyWithUsersByOrg()
	if err != nil {
		return err
	}
	restore := c.slowNetwork()
	defer restore()
	farAway := step{"900", (*pairing).farAway}
	p := pairing{name: "README's request", language: golang}
	if err := c.compareLayouts(p, "weir", readmePolicy, c.redisWithReplica, farAway); err != nil {
		return err
	}
	p.name = "users keyed by organisation" // which saves a hop only in the ring
	return c.againstRedis(p, 3, onePartition, farAway)
}

// slowNetwork puts the servers that start from now on behind relays.
func (c *comparison) slowNetwork() (restore func()) {
	c.network = relay.New(roundTrip)
	return func() {
		c.network.Close()
		c.network = nil
	}
}

// ordinaryFarAway is [pairing.ordinary] for a slow network. Its warm-up has several callers, because a single one
// would take a minute.
func (p *pairing) ordinaryFarAway() (client.Run, error) {
	run := p.population(ordinaryAccounts, ordinaryCallers)
	run.Requests = run.Accounts
	err := p.once("warm-up", run)
	run.Requests = 0
	run.AtOnce = 2 * ordinaryCallers
	run.Pause = ordinaryPause
	return run, err
}

// farAway measures ordinary load from known accounts, and from new ones.
func (p *pairing) farAway() error {
	run, err := p.ordinaryFarAway()
	if err != nil {
		return err
	}
	if err := p.measure(run, farMedian, farTail); err != nil {
		return err
	}
	run.First, run.Accounts = 0, 0
	return p.measure(run, farNew)
}

// reach returns the address at which other hosts reach a server.
func (p programs) reach(server string) (string, error) {
	if p.network == nil {
		return server, nil
	}
	return p.network.Forward(onFarHost(server), server)
}

// place puts a node on a host of its own, if there is a network. It returns the address at which clients reach the node,
// and the node's further flags. Gossip has no delay, because no request waits for it.
func (p programs) place(a *process.Addresses) (api string, flags []string, err error) {
	if p.network == nil {
		return a.HTTP, nil, nil
	}
	a.Gossip = onFarHost(a.Gossip)
	if _, err := p.reach(a.RPC); err != nil {
		return "", nil, err
	}
	api, err = p.reach(a.HTTP)
	return api, []string{"--advertise", farHost}, err
}

func onFarHost(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort(farHost, port)
}
