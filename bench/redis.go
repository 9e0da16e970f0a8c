package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/redis/rueidis"

	"weir/bench/client"
	"weir/bench/process"
)

// startRedis starts Redis, which syncs its log each second, with or without a replica.
func (c *comparison) startRedis(replicated bool) (*target, error) {
	t := &target{name: "Redis", kind: "redis"}
	primary, err := c.addRedis(t, "--repl-diskless-sync-delay", "0")
	if err == nil && replicated {
		t.name = "Redis with a replica"
		host, port, _ := strings.Cut(primary, ":")
		if _, err = c.addRedis(t, "--replicaof", host, port); err == nil {
			err = awaitReplica(c.ctx, primary)
		}
	}
	if err != nil {
		t.stop()
		return nil, err
	}
	t.hosts = []string{primary}
	t.counted = func(ctx context.Context) (int64, error) { return sumCounters(ctx, primary) }
	return t, nil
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
	server, err := process.Start("redis", "Ready to accept connections", c.redis, append([]string{
		"--bind", host, "--port", port, "--dir", directory, "--save", "",
		"--appendonly", "yes", "--appendfsync", "everysec", "--auto-aof-rewrite-percentage", "0",
	}, args...)...)
	if err != nil {
		return "", err
	}
	t.processes = append(t.processes, server)
	if err := server.AwaitReady(patience); err != nil {
		return "", err
	}
	return c.reach(at[0].HTTP)
}

// awaitReplica waits until a replica has acknowledged a write.
func awaitReplica(ctx context.Context, primary string) error {
	redis, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{primary}})
	if err != nil {
		return err
	}
	defer redis.Close()
	return redis.Dedicated(func(conn rueidis.DedicatedClient) error {
		if err := conn.Do(ctx, conn.B().Set().Key("ready").Value("1").Build()).Error(); err != nil {
			return err
		}
		replicas, err := conn.Do(ctx, conn.B().Wait().Numreplicas(1).Timeout(patience.Milliseconds()).Build()).AsInt64()
		if err == nil && replicas == 0 {
			err = fmt.Errorf("the replica of Redis is not ready after %s", patience)
		}
		return err
	})
}

// sumScript adds up the values of all keys that match a pattern.
const sumScript = `local sum = 0
for _, key in ipairs(redis.call('KEYS', ARGV[1])) do sum = sum + redis.call('GET', key) end
return sum`

// sumCounters returns the sum of all monthly counters.
func sumCounters(ctx context.Context, address string) (int64, error) {
	redis, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}})
	if err != nil {
		return 0, err
	}
	defer redis.Close()
	return rueidis.NewLuaScript(sumScript).Exec(ctx, redis, nil, []string{client.Counters + "*"}).AsInt64()
}
