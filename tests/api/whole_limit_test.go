package api

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/policy"
	"weir/tests/kit/apitest"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// These tests send exactly the limit. A further request would get the unit that another was wrongly refused.

// racingNodes are three nodes whose clock moves with each reading, and can hold a request up just after one.
type racingNodes struct {
	*nodetest.Cluster
	countdown atomic.Int64 // readings until the one that is held up
	heldUp    chan chan struct{}
}

const (
	readings = 3  // of the clock by a request until the holder, if it is the asked node, has read it
	callers  = 30 // for each bucket, so that the asked node is the holder of some
)

func startRacingNodes(t *testing.T, rules *policy.Policy) *racingNodes {
	clock, r := testclock.New(), &racingNodes{heldUp: make(chan chan struct{})}
	read := func() time.Time {
		clock.Advance(time.Nanosecond)
		now := clock.Now()
		if r.countdown.Add(-1) == 0 {
			r.holdUp()
		}
		return now
	}
	r.Cluster = nodetest.Start(t, 3, rules, clock, func(c *daemon.Config) { c.Now = read })
	r.HTTP.Transport = r.HTTP.Transport.(*apitest.Transport).Next // without the check of answers, which is slow
	return r
}

// holdUp waits for the rest of a burst. It gives up, because the rest may need a connection or a lock that its caller has.
func (r *racingNodes) holdUp() {
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	answered := make(chan struct{})
	select {
	case r.heldUp <- answered:
	case <-ctx.Done():
	}
	select {
	case <-answered:
	case <-ctx.Done():
	}
}

// burst sends a request so many times, and returns how many are not simply allowed. The first is held up at a reading of the
// clock, so that all others overtake it.
func (r *racingNodes) burst(t *testing.T, times int, request string, reading int64) (hindered int) {
	first, answered := make(chan string, 1), make(chan struct{})
	answers := make([]string, times)
	r.countdown.Store(reading)
	go func() { first <- r.Decide(request) }()
	select {
	case answered = <-r.heldUp:
	case answer := <-first:
		first <- answer
		r.countdown.Store(0)
	}
	var others sync.WaitGroup
	for i := 1; i < times; i++ {
		others.Go(func() { answers[i] = r.Decide(request) })
	}
	others.Wait()
	close(answered)
	answers[0] = <-first
	for _, answer := range answers {
		d := nodetest.Parse[struct {
			nodetest.Decision
			Delay float64 `json:"delay"`
		}](t, answer)
		if !d.Allowed || d.Degraded || d.Delay > 0 || len(d.Effects) > 0 {
			hindered++
		}
	}
	return hindered
}

func TestRacingRequestsGetTheWholeLimitOfEveryKind(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const limit = 8
	c := startRacingNodes(t, nodetest.ParsePolicy(t, `version: 1
buckets:
  window:  {limit: 8, window: 1h}
  burst:   {limit: 1, window: 1h, burst: 8}
  wait:    {limit: 8, window: 1h, wait: 10s}
  penalty: {limit: 8, window: 1h, block_for: 1d}
  cost:    {limit: 8, window: 1h, counts: cost}
  fixed:   {limit: 8, fixed: 1h}
  rolling: {limit: 8, rolling: 1h}
  period:  {limit: 8, period: month}
  slots:   {limit: 8, hold: 5m}
  own:     {limit: 8, window: 1h}
  shared:  {limit: 8, window: 1h, key: [params.org]}
`))
	for _, buckets := range []string{
		`["window"]`, `["burst"]`, `["wait"],"can_wait":true`, `["penalty"]`, `["cost"],"cost":1`,
		`["fixed"]`, `["rolling"]`, `["period"]`, `["slots"]`, `["own","shared"]`, `["own","shared"],"mode":"all"`,
	} {
		hindered := 0
		for caller := range int64(callers) {
			name := rand.Text()
			request := fmt.Sprintf(`{"buckets":%s,"caller":{"account":%q},"params":{"org":%[2]q}}`, buckets, name)
			hindered += c.burst(t, limit, request, 1+caller%readings)
			same(t, buckets+": one more is hindered", c.burst(t, 1, request, 0), 1)
		}
		same(t, buckets+": hindered within the limit", hindered, 0)
	}
}

// A refusal by the global limit of 50 would revoke the session.
func TestRacingRequestsGetTheWholeGlobalLimitOfTheBuiltInPolicy(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	c := startRacingNodes(t, nil)
	for caller := range int64(callers) {
		request := fmt.Sprintf(`{"route":"GET /channels/:channel_id","params":{"channel_id":"1"},`+
			`"caller":{"account":"%d","credential":"session"}}`, caller+1)
		same(t, "hindered within the limit", c.burst(t, 50, request, 1+caller%readings), 0)
		same(t, "one more is hindered", c.burst(t, 1, request, 0), 1)
	}
}
