package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"weir/bench/load"
	"weir/bench/report"
)

// deployed compares setups that survive the loss of a machine, and then a lone request.
func (c *comparison) deployed() error {
	if err := c.withReplicas(c.replicated); err != nil {
		return err
	}
	return c.lone()
}

func (c *comparison) python() error {
	return c.withReplicas(func(weir, redis *target) error { return c.comparePython(strings.Join(weir.hosts, ","), redis.hosts[0]) })
}

// withReplicas runs a comparison of three nodes with Redis and a replica.
func (c *comparison) withReplicas(compare func(weir, redis *target) error) error {
	weir, err := c.startWeir(c.ctx, 3, c.policy)
	if err != nil {
		return err
	}
	defer weir.stop()
	primary, err := c.startRedis("--repl-diskless-sync-delay", "0")
	if err != nil {
		return err
	}
	defer primary.stop()
	host, port, _ := strings.Cut(primary.hosts[0], ":")
	replica, err := c.startRedis("--replicaof", host, port)
	if err != nil {
		return err
	}
	defer replica.stop()
	if err := awaitReplica(c.ctx, primary.hosts[0]); err != nil {
		return err
	}
	return compare(weir, &target{name: "Redis with a replica", hosts: primary.hosts, processes: append(primary.processes, replica.processes...)})
}

func (c *comparison) replicated(weir, redis *target) error {
	if err := errors.Join(c.idle(redis, 0), c.idle(weir, 5)); err != nil {
		return err
	}
	for _, p := range []pairing{{
		weir:  c.goClient("three nodes (Go)", "weir", weir),
		redis: c.goClient("Redis with a replica (rueidis)", "rueidis", redis),
		p50:   1.2, cpu: 2, decisions: map[int]float64{64: 1.5, 512: 2},
	}, {
		weir:  c.jsClient("three nodes (JavaScript)", "weir", weir),
		redis: c.jsClient("Redis with a replica (ioredis)", "ioredis", redis),
		p50:   1.5, decisions: map[int]float64{64: 1.5, 512: 0},
	}, {
		weir:  c.jsClient("three nodes (JavaScript with undici)", "undici", weir),
		redis: c.jsClient("Redis with a replica (ioredis)", "ioredis", redis),
		p50:   1.5, decisions: map[int]float64{64: 1.5},
	}} {
		if err := c.comparePairing(p, weir, redis); err != nil {
			return err
		}
	}
	return nil
}

// lone compares one node with one Redis, for one request at a time.
func (c *comparison) lone() error {
	return c.withClients(func(weir *target, all []*apiClient) error {
		if err := c.compareClients(all, 1); err != nil {
			return err
		}
		return c.againstThrottlecrab(weir)
	})
}

// pairing is two clients in one language, with the targets for the ratios of their figures.
type pairing struct {
	weir, redis *apiClient
	p50, cpu    float64         // at most, under ordinary load
	decisions   map[int]float64 // at least, by the number of concurrent requests
}

func (c *comparison) comparePairing(p pairing, nodes, redis *target) error {
	for _, client := range []*apiClient{p.weir, p.redis} {
		if err := client.start(); err != nil {
			return err
		}
		defer client.stop()
		if _, err := c.run(client.verified(64)); err != nil {
			return err
		}
		// An API server has run for a while: its code is compiled, and it has met its accounts.
		warm := subject{name: client.name + ", warm-up", run: client.run(open), change: func(config *load.Config) {
			config.Connections, config.First, config.Keys = 1, 0, 1000
		}}
		if _, err := c.run(warm); err != nil {
			return err
		}
	}
	ratio := func(what string, runs results, figure func(*load.Result) float64) report.Row {
		return report.Ratio(fmt.Sprintf("%s against %s, %s", p.weir.name, p.redis.name, what), runs.of(0, figure), runs.of(1, figure))
	}
	runs, err := c.inTurn(p.weir.ordinary(nodes), p.redis.ordinary(redis))
	if err != nil {
		return err
	}
	c.row(ratio("about 900 decisions/s: p50 (µs)", runs, p50), 0, p.p50)
	c.row(ratio("about 900 decisions/s: CPU µs of the servers for each", runs, cpu), 0, p.cpu)
	for _, concurrent := range slices.Sorted(maps.Keys(p.decisions)) {
		if runs, err = c.inTurn(p.weir.saturated(concurrent, 5*c.keys), p.redis.saturated(concurrent, 5*c.keys)); err != nil {
			return err
		}
		c.row(ratio(fmt.Sprintf("%d concurrent requests: decisions/s", concurrent), runs, decisions), p.decisions[concurrent], 0)
	}
	return nil
}

// ordinary returns a subject with eight callers that pause between requests. All its runs have the
// same accounts.
func (a *apiClient) ordinary(servers *target) subject {
	return subject{name: a.name + ", ordinary load", run: a.runAt(servers, open), change: func(config *load.Config) {
		config.First = 0
		config.Connections, config.Pause, config.Keys = 8, 8*time.Millisecond, 1000
	}}
}

// runAt is like run, and also measures the servers' CPU time, including that of the warm-up.
func (a *apiClient) runAt(servers *target, r route) func(context.Context, load.Config) (*load.Result, error) {
	return func(ctx context.Context, config load.Config) (*load.Result, error) {
		before, errBefore := servers.cpu()
		result, err := a.run(r)(ctx, config)
		after, errAfter := servers.cpu()
		if err := errors.Join(errBefore, err, errAfter); err != nil {
			return nil, err
		}
		result.ServerCPU = float64((after - before).Microseconds()) / float64(max(result.Admitted+result.Refused, 1))
		return result, nil
	}
}

func (a *apiClient) saturated(concurrent int, accounts uint64) subject {
	return subject{name: fmt.Sprintf("%s, %d concurrent", a.name, concurrent), run: a.run(open), change: func(config *load.Config) {
		config.Connections, config.Keys = concurrent, accounts
	}}
}

// idle adds a row with the CPU time that servers use without requests.
func (c *comparison) idle(servers *target, atMost float64) error {
	began := time.Now()
	before, errBefore := servers.cpu()
	select {
	case <-time.After(5 * c.duration):
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
	after, errAfter := servers.cpu()
	share := float64(after-before) / float64(time.Since(began))
	c.row(report.Row{What: servers.name + ", idle: CPU time", Value: 100 * share, Unit: "% of a core"}, 0, atMost)
	return errors.Join(errBefore, errAfter)
}

// awaitReplica waits until a replica has acknowledged a write.
func awaitReplica(ctx context.Context, primary string) error {
	client := redis.NewClient(&redis.Options{Addr: primary, PoolSize: 1})
	defer client.Close()
	if err := client.Set(ctx, "ready", 1, 0).Err(); err != nil {
		return err
	}
	replicas, err := client.Wait(ctx, 1, patience).Result()
	if err == nil && replicas == 0 {
		err = fmt.Errorf("the replica of Redis is not ready after %s", patience)
	}
	return err
}
