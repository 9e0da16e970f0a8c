package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"github.com/redis/rueidis"
	"google.golang.org/grpc"

	"weir/bench/process"
	weir "weir/clients/go"
)

// siteCallers is a range of accounts.
type siteCallers struct {
	first, last int
	refused     bool
}

var (
	customersOfSite = siteCallers{first: 1, last: 1000}
	abuserOfSite    = siteCallers{refused: true}
)

// site is a running [application].
type site struct {
	limiter, servers string // see client/application.js
	row              string // its name in the table, if it asks weir

	url        string
	conns      []*grpc.ClientConn // nil unless it serves gRPC
	process    *process.Process
	served     int64 // requests of customers
	unfinished int64 // at most so many more were under way when wrk stopped
}

func (s *site) start(ctx context.Context, a application) error {
	free, err := process.FreeAddresses(1)
	if err != nil {
		return err
	}
	_, port, _ := strings.Cut(free[0].HTTP, ":")
	s.url = "http://127.0.0.1:" + port + "/items"
	line := fmt.Sprintf("LIMITER=%s SERVERS=%s LIMIT=%d %s", s.limiter, s.servers, a.limit, strings.Replace(a.command, "PORT", port, 1))
	if s.process, err = process.Start(a.name, "", "env", strings.Fields(line)...); err != nil {
		return err
	}
	if a.name == grpcApplication {
		if err := s.dialGRPC("127.0.0.1:" + port); err != nil {
			return err
		}
	}
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if err = s.expect(ctx, customersOfSite.first, http.StatusOK); err == nil {
			s.served++
			return nil
		}
	}
	return err
}

func (s *site) stop() {
	for _, conn := range s.conns {
		conn.Close()
	}
	if s.process != nil {
		s.process.Stop(time.Second)
	}
}

// expect sends one request of a caller.
func (s *site) expect(ctx context.Context, caller, status int) error {
	if s.conns != nil {
		return callGRPC(ctx, s.conns[0], caller, status != http.StatusOK)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url, nil)
	if err != nil {
		return err
	}
	r.Header.Set("X-User", fmt.Sprint("user", caller))
	response, err := (&http.Client{Timeout: patience}).Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != status {
		return fmt.Errorf("with the limiter %s, a request gets %d instead of %d", s.limiter, response.StatusCode, status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// exhaust checks that the abuser gets exactly its limit.
func (s *site) exhaust(ctx context.Context, limit int64) error {
	for range limit {
		if err := s.expect(ctx, abuserOfSite.first, http.StatusOK); err != nil {
			return err
		}
	}
	return s.expect(ctx, abuserOfSite.first, http.StatusTooManyRequests)
}

// load runs wrk for whole seconds, and returns the requests a second and the application's CPU µs for each.
func (s *site) load(ctx context.Context, callers siteCallers, duration time.Duration) (rate, cpu float64, _ error) {
	if s.conns != nil {
		return s.loadGRPC(ctx, callers, duration)
	}
	before, errBefore := s.process.CPUWithChildren()
	arguments := fmt.Sprintf("-t1 -c%d -d%d -s bench/client/application.lua %s -- %d %d", connections, max(duration/time.Second, 1), s.url, callers.first, callers.last)
	out, errWrk := exec.CommandContext(ctx, "wrk", strings.Fields(arguments)...).CombinedOutput()
	after, errAfter := s.process.CPUWithChildren()
	_, result, _ := strings.Cut(string(out), "result: ")
	var answered, refused, failed, micros int64
	_, errResult := fmt.Sscan(result, &answered, &refused, &failed, &micros)
	if err := errors.Join(errBefore, errWrk, errAfter, errResult); err != nil {
		return 0, 0, fmt.Errorf("%w: %s", err, out)
	}
	wrong := refused
	if callers.refused {
		wrong = answered - refused
	}
	if wrong+failed > 0 {
		return 0, 0, fmt.Errorf("%d of %d answers are wrong, and %d requests have failed", wrong, answered, failed)
	}
	s.served += answered - refused
	s.unfinished += connections
	time.Sleep(100 * time.Millisecond) // those would take CPU time from the next site
	return float64(answered) / float64(micros) * 1e6, float64((after - before).Microseconds()) / float64(answered), nil
}

// verify compares what the limiter has counted for the customers with what the site has served.
func (s *site) verify(counted int64, err error) error {
	if err != nil {
		return err
	}
	if counted < s.served || counted > s.served+s.unfinished {
		return fmt.Errorf("the limiter %s has counted %d of %d requests", s.limiter, counted, s.served)
	}
	return nil
}

func (c *comparison) countedByWeir(nodes string) (sum int64, _ error) {
	limits, err := weir.New(weir.Config{Nodes: strings.Split(nodes, ","), WhenAway: weir.Failing, Timeout: patience})
	if err != nil {
		return 0, err
	}
	defer limits.Close()
	for i := customersOfSite.first; i <= customersOfSite.last; i++ {
		d, err := limits.Decide(c.ctx, weir.Request{Route: "*", Action: weir.Peek, Caller: weir.Caller{Account: fmt.Sprint("user", i)}})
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
