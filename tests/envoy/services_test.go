// Package envoy gives weir and envoyproxy/ratelimit, called the original here, the same configuration
// and the same calls, and compares their answers.
package envoy

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"github.com/envoyproxy/ratelimit/src/config"
	"github.com/envoyproxy/ratelimit/src/provider"
	"github.com/envoyproxy/ratelimit/src/redis"
	ratelimit "github.com/envoyproxy/ratelimit/src/service"
	"github.com/envoyproxy/ratelimit/src/settings"
	"github.com/envoyproxy/ratelimit/src/stats"
	gostats "github.com/lyft/gostats"
	"github.com/sirupsen/logrus"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"weir/node/daemon"
	"weir/policy/file"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestMain(m *testing.M) {
	logrus.SetLevel(logrus.ErrorLevel)
	// The original waits for new configurations forever.
	nodetest.Main(m, goleak.IgnoreAnyFunction("github.com/envoyproxy/ratelimit/src/service.NewService.func1"))
}

// service is ShouldRateLimit of weir or of the original.
type service func(context.Context, *rls.RateLimitRequest) (*rls.RateLimitResponse, error)

// startOriginal starts the original with its default settings and a stand-in for Redis.
func startOriginal(t *testing.T, yaml string, clock *testclock.Clock) service {
	store := gostats.NewStore(gostats.NewNullSink(), false)
	manager := stats.NewStatManager(store, settings.Settings{})
	client := redis.NewClientImpl(store, false, "", "tcp", "single", miniredis.RunT(t).Addr(), 1, 0, 0, nil, false, nil, time.Minute, "WAIT", "")
	t.Cleanup(func() { client.Close() })
	cache := redis.NewFixedRateLimitCacheImpl(client, nil, unixClock{clock}, nil, 0, nil, 0.8, "", manager, false)
	files := []config.RateLimitConfigToLoad{{Name: "limits", ConfigYaml: config.ConfigFileContentToYaml("limits", yaml)}}
	limits := fixedConfig{config.NewRateLimitConfigImpl(files, manager, false)}
	return ratelimit.NewService(cache, limits, manager, nil, unixClock{clock}, false, false, false).ShouldRateLimit
}

// unixClock is a clock for the original.
type unixClock struct{ *testclock.Clock }

func (c unixClock) UnixNow() int64 { return c.Now().Unix() }

// fixedConfig provides the original with a configuration that never changes.
type fixedConfig struct{ limits config.RateLimitConfig }

func (c fixedConfig) GetConfig() (config.RateLimitConfig, any) { return c.limits, nil }
func (c fixedConfig) Stop()                                    {}

func (c fixedConfig) ConfigUpdateEvent() <-chan provider.ConfigUpdateEvent {
	events := make(chan provider.ConfigUpdateEvent, 1)
	events <- c
	return events
}

// startProgram starts the program weir. Its clock runs, so limits must be too slow to drain in a test.
func startProgram(t *testing.T, yaml string) service {
	yaml = draining + yaml // by the real clock, a fixed window could end during the test
	net := nodetest.NewLoopback(t)
	nodetest.Run(t, nil, net.Flags(1, "--envoy", net.At(1, 8082), "--envoy-config", directoryWith(t, yaml))...).AwaitReady()
	return dial(t, net.At(1, 8082))
}

// startNode starts the same node in this process, with the clock.
func startNode(t *testing.T, yaml string, clock *testclock.Clock) service {
	rules, _, err := file.ParseDomains(nodetest.DefaultPolicy(t), map[string][]byte{"limits.yaml": []byte(yaml)})
	if err != nil {
		t.Fatal(err)
	}
	c := nodetest.Start(t, 1, rules, clock, func(c *daemon.Config) { c.Envoy = "127.0.0.1:0" })
	return dial(t, c.Nodes[0].EnvoyAddress())
}

func directoryWith(t *testing.T, yaml string) string {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "limits.yaml"), []byte(yaml), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func dial(t *testing.T, address string) service {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return func(ctx context.Context, request *rls.RateLimitRequest) (*rls.RateLimitResponse, error) {
		return rls.NewRateLimitServiceClient(conn).ShouldRateLimit(ctx, request)
	}
}
