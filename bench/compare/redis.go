package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/process"
)

// startRedis starts Redis, which syncs its log each second, with or without a replica.
func (c *comparison) startRedis(replicated bool) (*target, error) {
	if c.dryRun {
		return new(target), nil
	}
	t := &target{name: "Redis", kind: client.Redis}
	primary, err := c.addRedis(t)
	if err == nil && replicated {
		t.name = "Redis with a replica"
		host, port, _ := strings.Cut(primary, ":")
		if _, err = c.addRedis(t, "--replicaof", host, port); err == nil {
			err = c.awaitReplica(c.ctx, primary)
		}
	}
	if err != nil {
		t.stop()
		return nil, err
	}
	t.hosts = []string{primary}
	t.counted = func(ctx context.Context) (int64, error) { return c.sumCounters(ctx, primary) }
	return t, nil
}

// startRedisCluster starts three primaries with a replica each, for a kind of client.
func (c *comparison) startRedisCluster(kind string) (*target, error) {
	if c.dryRun {
		return new(target), nil
	}
	t := &target{name: "Redis Cluster", kind: kind}
	if err := c.formRedisCluster(t); err != nil {
		t.stop()
		return nil, err
	}
	t.counted = func(ctx context.Context) (int64, error) { return c.sumCounters(ctx, t.hosts...) }
	return t, nil
}

func (c *comparison) formRedisCluster(t *target) error {
	var members []string
	for range 6 {
		bus, err := process.FreeAddresses(1)
		if err != nil {
			return err
		}
		_, port, _ := strings.Cut(bus[0].Gossip, ":")
		member, err := c.addRedis(t, "--cluster-enabled", "yes", "--cluster-port", port)
		if err != nil {
			return err
		}
		members = append(members, member)
	}
	create := exec.CommandContext(c.ctx, c.redis.cli(), "--cluster", "create", "--cluster-replicas", "1", "--cluster-yes")
	create.Args = append(create.Args, members...)
	if out, err := create.CombinedOutput(); err != nil {
		return fmt.Errorf("redis-cli: %w: %s", err, out)
	}
	t.hosts = members[:3] // redis-cli makes the first ones primaries
	for _, primary := range t.hosts {
		if err := c.awaitReplica(c.ctx, primary); err != nil {
			return err
		}
		if err := c.awaitAnswer(c.ctx, primary, "cluster_state:ok", "CLUSTER", "INFO"); err != nil {
			return err
		}
	}
	return nil
}

// addRedis starts a process of a target, and returns its address.
func (c *comparison) addRedis(t *target, args ...string) (string, error) {
	at, err := process.FreeAddresses(1)
	if err != nil {
		return "", err
	}
	directory, err := os.MkdirTemp(c.directory, "")
	if err != nil {
		return "", err
	}
	host, port, _ := strings.Cut(at[0].HTTP, ":")
	server, err := process.Start("redis", "Ready to accept connections", c.redis.path, slices.Concat(c.access.RedisFlags(port), []string{
		"--bind", host, "--dir", directory, "--save", "", "--repl-diskless-sync-delay", "0",
		"--appendonly", "yes", "--appendfsync", "everysec", "--auto-aof-rewrite-percentage", "0",
		"--tcp-backlog", "4096", // as Linux gives to weir
	}, args)...)
	if err != nil {
		return "", err
	}
	t.processes = append(t.processes, server)
	if err := server.AwaitReady(patience); err != nil {
		return "", err
	}
	return c.reach(at[0].HTTP)
}

// awaitReplica waits until a primary has a replica that follows it.
func (c *comparison) awaitReplica(ctx context.Context, primary string) error {
	return c.awaitAnswer(ctx, primary, "state=online", "INFO", "replication")
}

// awaitAnswer repeats a command until the answer contains a text.
func (c *comparison) awaitAnswer(ctx context.Context, address, want string, command ...string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	redis, err := c.dialRedis(address)
	if err != nil {
		return err
	}
	defer redis.Close()
	for {
		answer, err := redis.Do(ctx, redis.B().Arbitrary(command...).Build()).ToString()
		if err != nil {
			return fmt.Errorf("waiting for %s in %s: %w", want, command, err)
		}
		if strings.Contains(answer, want) {
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// dialRedis returns a client of one process, even if that is a member of a cluster.
func (c *comparison) dialRedis(address string) (rueidis.Client, error) {
	return rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{address}, ForceSingleClient: true, TLSConfig: c.access.TLS, Password: c.access.Token,
	})
}

// sumScript adds up the values of all keys that match a pattern.
const sumScript = `local sum = 0
for _, key in ipairs(redis.call('KEYS', ARGV[1])) do sum = sum + redis.call('GET', key) end
return sum`

// sumCounters returns the sum of all monthly counters of the primaries.
func (c *comparison) sumCounters(ctx context.Context, primaries ...string) (sum int64, _ error) {
	for _, address := range primaries {
		redis, err := c.dialRedis(address)
		if err != nil {
			return 0, err
		}
		defer redis.Close()
		own, err := rueidis.NewLuaScript(sumScript).Exec(ctx, redis, nil, []string{client.Counters + "*"}).AsInt64()
		if err != nil {
			return 0, err
		}
		sum += own
	}
	return sum, nil
}
