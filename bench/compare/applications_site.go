package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/redis/rueidis"
	"google.golang.org/grpc"

	"weir/bench/compare/client"
	"weir/bench/compare/internal/process"
	"weir/bench/compare/internal/turns"
	"weir/bench/internal/load"
	weir "weir/clients/go"
)

// siteCallers is a range of accounts.
type siteCallers struct {
	first, last uint64
	refused     bool
}

var (
	customersOfSite = siteCallers{first: 1, last: 1000}
	abuserOfSite    = siteCallers{refused: true}
)

// site is a running [application].
type site struct {
	name    string  // in the table
	limiter string  // see client/application.js
	servers *target // of the limiter

	callers load.Lasting
	conns   []*grpc.ClientConn // nil unless it serves gRPC
	process *process.Process
	served  int64 // requests of customers
}

// urls returns the addresses of the limiter's servers.
func (s *site) urls() string {
	scheme := "redis://"
	if s.limiter == "weir" {
		scheme = "http://"
	}
	return scheme + strings.Join(s.servers.hosts, ","+scheme)
}

func (s *site) start(ctx context.Context, a application) error {
	free, err := process.FreeAddresses(1)
	if err != nil {
		return err
	}
	_, port, _ := strings.Cut(free[0].HTTP, ":")
	line := fmt.Sprintf("LIMITER=%s SERVERS=%s LIMIT=%d %s", s.limiter, s.urls(), a.limit, strings.Replace(a.command, "PORT", port, 1))
	if s.process, err = process.Start(a.name, "", "env", strings.Fields(line)...); err != nil {
		return err
	}
	dial := s.dialHTTP
	if a.name == grpcApplication {
		dial = s.dialGRPC
	}
	if err := dial("127.0.0.1:" + port); err != nil {
		return err
	}
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if err = s.expect(ctx, customersOfSite.first, load.Allowed); err == nil {
			s.served++
			return nil
		}
	}
	return err
}

func (s *site) dialHTTP(address string) error {
	format, err := load.Template("GET", "/items", "X-User: "+load.Placeholder+"\r\n", "", "")
	s.callers.Connect = func(int) (load.Caller, error) { return format.HTTP(address, 1) }
	return err
}

func (s *site) stop() {
	s.callers.Close()
	for _, conn := range s.conns {
		conn.Close()
	}
	if s.process != nil {
		s.process.Stop(time.Second)
	}
	s.servers.stop()
}

// expect sends one request of an account.
func (s *site) expect(ctx context.Context, account uint64, want load.Verdict) error {
	caller, err := s.callers.Dial(0)
	if err != nil {
		return err
	}
	got := make([]load.Verdict, 1)
	if err := caller.Call([]uint64{account}, got, false); err != nil {
		return err
	}
	if got[0] != want {
		return fmt.Errorf("with the limiter %s, a caller does not get exactly its limit", s.limiter)
	}
	return ctx.Err()
}

// exhaust checks that the abuser gets exactly its limit.
func (s *site) exhaust(ctx context.Context, limit int64) error {
	for range limit {
		if err := s.expect(ctx, abuserOfSite.first, load.Allowed); err != nil {
			return err
		}
	}
	return s.expect(ctx, abuserOfSite.first, load.Refused)
}

// load takes one turn. The CPU time in its result is the application's.
func (s *site) load(ctx context.Context, callers siteCallers, turn turns.Schedule) (*load.Result, error) {
	before, errBefore := s.process.CPUWithChildren()
	r, err := load.Run(ctx, load.Config{
		Dial: s.callers.Dial, Connections: connections, Batch: 1,
		Spread: load.Uniform, First: callers.first, Keys: callers.last - callers.first + 1, Seed: rand.Uint64(),
		Warmup: turn.Warmup, Duration: turn.Length,
	})
	after, errAfter := s.process.CPUWithChildren()
	if err := errors.Join(errBefore, err, errAfter); err != nil {
		return nil, err
	}
	r.ServerCPU = float64((after - before).Microseconds()) / float64(max(r.Admitted+r.Refused, 1))
	wrong := r.Refused
	if callers.refused {
		wrong = r.Admitted
	}
	if wrong > 0 || len(r.Errors) > 0 {
		return nil, fmt.Errorf("with the limiter %s, %d answers are wrong, and these requests have failed: %v", s.limiter, wrong, r.Errors)
	}
	s.served += r.Admitted
	return r, nil
}

// verify compares what the limiter has counted for the customers with what the site has served.
func (s *site) verify(counted int64, err error) error {
	if err != nil {
		return err
	}
	if counted != s.served {
		return fmt.Errorf("the limiter %s has counted %d of %d requests", s.limiter, counted, s.served)
	}
	return nil
}

// countedFor returns what a site's limiter has counted.
func (c *comparison) countedFor(s *site, limit int64) (int64, error) {
	if s.limiter == "weir" {
		return c.countedByWeir(s.urls())
	}
	return c.countedByRedis(s.servers.hosts[0], limit)
}

func (c *comparison) countedByWeir(nodes string) (sum int64, _ error) {
	limits, err := weir.New(weir.Config{Nodes: strings.Split(nodes, ","), WhenAway: weir.Failing, Timeout: patience})
	if err != nil {
		return 0, err
	}
	defer limits.Close()
	for i := customersOfSite.first; i <= customersOfSite.last; i++ {
		d, err := limits.Decide(c.ctx, weir.Request{Route: "*", Action: weir.Peek, Caller: weir.Caller{Account: client.NameOf(i)}})
		if err != nil {
			return 0, err
		}
		sum += int64(d.Buckets[0].Limit - d.Buckets[0].Remaining)
	}
	return sum, nil
}

// sumOfLimiters adds up all keys. Most are counters. One of redis_rate lives for a year ÷ the limit for each request.
const sumOfLimiters = `local sum = 0
for _, key in ipairs(redis.call("KEYS", "*")) do
  if key:sub(1, 5) == "rate:" then
    sum = sum + math.floor(redis.call("TTL", key) * ARGV[1] / (365 * 86400) + 0.5)
  else
    sum = sum + redis.call("GET", key)
  end
end
return sum`

func (c *comparison) countedByRedis(address string, limit int64) (int64, error) {
	redis, err := c.dialRedis(address)
	if err != nil {
		return 0, err
	}
	defer redis.Close()
	return rueidis.NewLuaScript(sumOfLimiters).Exec(c.ctx, redis, nil, []string{fmt.Sprint(limit)}).AsInt64()
}
