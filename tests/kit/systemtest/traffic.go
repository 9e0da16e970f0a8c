package systemtest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/policy"
	"weir/ring"
	"weir/tests/kit/nodetest"
)

// Traffic simulates API servers of a cluster with the default policy, and counts the answers.
type Traffic struct {
	f    *Fleet
	keys policy.Keys
	all  *policy.Policy

	mu                         sync.Mutex
	random                     *rand.Rand
	Allowed, Refused, Degraded int
	Callers                    map[string]int // refusals by hash of the caller
	Buckets                    map[string]int // refusals by bucket
}

func NewTraffic(f *Fleet) *Traffic {
	return &Traffic{
		f: f, keys: policy.NewKeys([16]byte{}, ring.Partitions), all: nodetest.DefaultPolicy(f.T), random: rand.New(rand.NewPCG(1, 2)),
		Callers: map[string]int{}, Buckets: map[string]int{},
	}
}

// next returns a request of one of many callers. A few of them are very active.
func (c *Traffic) next() policy.Request {
	c.mu.Lock()
	defer c.mu.Unlock()
	routes := []string{
		"GET /channels/:channel_id/messages", "GET /channels/:channel_id/messages", "POST /channels/:channel_id/messages",
		"GET /guilds/:guild_id/emojis", "GET /users/@me",
	}
	r := policy.Request{Route: routes[c.random.IntN(len(routes))], Params: map[string]string{}}
	r.Caller.Account, r.Caller.IP = fmt.Sprint(100_000+c.random.IntN(60_000)), "203.0.113.7"
	if c.random.IntN(3) == 0 {
		busy := c.random.Float64()
		r.Caller.Account = fmt.Sprint(1000 + int(16*busy*busy))
	}
	for _, name := range []string{"channel_id", "guild_id"} {
		r.Params[name] = r.Caller.Account
	}
	return r
}

// Call requests many decisions from a node in one call, and counts the answers.
func (c *Traffic) Call(node, decisions int) {
	requests, texts := make([]policy.Request, decisions), make([]string, decisions)
	for i := range requests {
		r := c.next()
		requests[i] = r
		texts[i] = fmt.Sprintf(`{"route":%q,"params":{"channel_id":%q,"guild_id":%q},"caller":{"account":%q,"ip":%q}}`,
			r.Route, r.Params["channel_id"], r.Params["guild_id"], r.Caller.Account, r.Caller.IP)
	}
	body := strings.NewReader("[" + strings.Join(texts, ",") + "]")
	status, text := nodetest.ReadAnswer(c.f.Send(http.MethodPost, c.f.Net.At(node, 8080)+"/v1/decide", body))
	if status == 0 {
		return // the node was killed
	}
	var answers []nodetest.Decision
	if err := json.Unmarshal([]byte(text), &answers); err != nil {
		c.f.T.Errorf("HTTP %d: %.200s", status, text)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, a := range answers {
		if a.Degraded {
			c.Degraded++
		}
		if a.Allowed {
			c.Allowed++
			continue
		}
		c.Refused++
		if len(a.Buckets) == 0 {
			continue // the caller is blocked
		}
		c.Buckets[a.Buckets[len(a.Buckets)-1].Bucket]++
		var plan policy.Plan
		err := c.all.Plan(&plan, c.keys, &requests[i], policy.Arrival{Now: time.Now})
		if err != nil {
			c.f.T.Error(err)
		}
		c.Callers[fmt.Sprintf("%016x", plan.Caller)]++
	}
}

// Steady requests a thousand decisions a second from the nodes of the balancer, until stop is
// called.
func (c *Traffic) Steady() (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for began := time.Now(); ; {
			select {
			case <-done:
				return
			case <-tick.C:
			}
			minutes := time.Since(began).Minutes()
			for range 3 {
				c.f.Balancer.RLock()
				node := c.f.Choose()
				c.f.Balancer.RUnlock()
				c.Call(node, 30+int(10*math.Sin(minutes))+rand.IntN(5))
			}
		}
	})
	return func() { close(done); running.Wait() }
}

// Most returns the callers or buckets with the most refusals, in the form of the page.
func Most(refused map[string]int) string {
	names := slices.SortedFunc(maps.Keys(refused), func(a, b string) int {
		return cmp.Or(cmp.Compare(refused[b], refused[a]), cmp.Compare(a, b))
	})
	var rows strings.Builder
	for _, name := range names[:min(10, len(names))] {
		fmt.Fprintf(&rows, "%s|%d\n", name, refused[name])
	}
	return strings.TrimSpace(rows.String())
}
