package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"weir/bench/compare/internal/flood"
	"weir/bench/compare/internal/process"
)

// sentinelGroup is a primary of Redis, two replicas and three Sentinels. The first server is the primary at the start,
// and the first Sentinel counts as being on its machine.
type sentinelGroup struct{ servers, sentinels target }

func (g *sentinelGroup) stop() {
	g.sentinels.stop()
	g.servers.stop()
}

// start starts all processes, and waits until each Sentinel knows all others. Call stop also if it fails.
func (g *sentinelGroup) start(c *comparison, downAfter time.Duration) error {
	primary, err := c.addRedis(&g.servers)
	if err != nil {
		return err
	}
	g.servers.hosts = []string{primary}
	host, port, _ := strings.Cut(primary, ":")
	for range 2 {
		replica, err := c.addRedis(&g.servers, "--replicaof", host, port)
		if err != nil {
			return err
		}
		if err := c.awaitAnswer(c.ctx, replica, "master_link_status:up", "INFO", "replication"); err != nil {
			return err
		}
	}
	config := fmt.Sprintf("sentinel monitor %s %s %s 2\n", flood.SentinelGroup, host, port)
	config += fmt.Sprintf("sentinel down-after-milliseconds %s %d\n", flood.SentinelGroup, downAfter.Milliseconds())
	for range 3 {
		if err := g.addSentinel(c, config); err != nil {
			return err
		}
	}
	return awaitSentinels(c.ctx, g.sentinels.hosts, func(info string) bool { return strings.Contains(info, "slaves=2,sentinels=3") })
}

func (g *sentinelGroup) addSentinel(c *comparison, config string) error {
	at, err := process.FreeAddresses(1)
	if err != nil {
		return err
	}
	host, port, _ := strings.Cut(at[0].HTTP, ":")
	file := filepath.Join(c.directory, "sentinel-"+port+".conf")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return err
	}
	sentinel, err := process.Start("sentinel", "+monitor", c.redis.path, file, "--sentinel", "--bind", host, "--port", port)
	if err != nil {
		return err
	}
	g.sentinels.processes = append(g.sentinels.processes, sentinel)
	g.sentinels.hosts = append(g.sentinels.hosts, at[0].HTTP)
	return sentinel.AwaitReady(patience)
}

// survivors returns the Sentinels that no event ends.
func (g *sentinelGroup) survivors() []string { return g.sentinels.hosts[1:] }

// handOver replaces the primary, as an operator does before stopping it. It asks the Sentinel that no client follows,
// because the one that leads a failover is the last to announce it.
func (g *sentinelGroup) handOver(ctx context.Context) error {
	sentinel := redis.NewSentinelClient(&redis.Options{Addr: g.sentinels.hosts[0], ReadTimeout: patience})
	defer sentinel.Close()
	if err := sentinel.Failover(ctx, flood.SentinelGroup).Err(); err != nil {
		return fmt.Errorf("SENTINEL FAILOVER: %w", err)
	}
	return g.awaitNewPrimary(ctx)
}

func (g *sentinelGroup) awaitNewPrimary(ctx context.Context) error {
	old := "address=" + g.servers.hosts[0] + ","
	return awaitSentinels(ctx, g.survivors(), func(info string) bool { return !strings.Contains(info, old) })
}

// awaitSentinels waits until each Sentinel finds its primary healthy, and its INFO meets a condition.
func awaitSentinels(ctx context.Context, hosts []string, isMet func(info string) bool) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, host := range hosts {
		sentinel := redis.NewClient(&redis.Options{Addr: host, ContextTimeoutEnabled: true})
		defer sentinel.Close()
		for {
			info, err := sentinel.Info(ctx, "sentinel").Result()
			if err != nil {
				return fmt.Errorf("waiting for a Sentinel: %w", err)
			}
			if strings.Contains(info, "status=ok") && isMet(info) {
				break
			}
			if err := sleep(ctx, 50*time.Millisecond); err != nil {
				return fmt.Errorf("waiting for a Sentinel that says %q: %w", info, err)
			}
		}
	}
	return nil
}
