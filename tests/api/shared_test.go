package api

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestConcurrentUsersGetExactlyTheLimitOfTheirOrganisation(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, `version: 1
global: {limit: 50, window: 1h}
buckets: {user: {limit: 10, window: 1h}, team: {limit: 70, window: 1h, key: [params.org]}}
routes: {"*": [user, team]}`), testclock.New(), exact)
	const request = `{"route":"GET /a","mode":"all","params":{"org":"acme"},"caller":{"account":"%d"}}`
	var admitted [20]atomic.Int64
	var callers sync.WaitGroup
	for i := range 200 {
		callers.Go(func() {
			if nodetest.Parse[nodetest.Decision](t, c.Decide(fmt.Sprintf(request, i%20))).Allowed {
				admitted[i%20].Add(1)
			}
		})
	}
	callers.Wait()
	var total int64
	for user := range admitted {
		n := admitted[user].Load()
		total += n
		same(t, "left", c.Left(fmt.Sprintf(request, user)), fmt.Sprintf("global=%d user=%d team=0", 50-n, 10-n))
	}
	same(t, "admitted", total, 70)
}

func TestSlotsAndQuotasStayExactDuringRollingRestart(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const orgs, limit = 10, 5
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, `version: 1
buckets: {running: {limit: 5, hold: 1h, key: [params.org]}, quota: {limit: 1000000, period: 366d, key: []}}
routes: {"*": [running, quota]}`), nil)
	var balancer sync.RWMutex // held for reading during each call
	var calls, admitted atomic.Int64
	nodes := slices.Clone(c.Nodes)
	balance := func() {
		balancer.Lock()
		defer balancer.Unlock()
		nodes = slices.Clone(c.Nodes)
	}
	decide := func(org int, action, hold string) limiter.Decision {
		balancer.RLock()
		defer balancer.RUnlock()
		request := policy.Request{Route: "GET /a", Params: map[string]string{"org": fmt.Sprint(org)}, Action: action, Hold: hold}
		d, err := nodes[int(calls.Add(1))%len(nodes)].Limiter().Decide(t.Context(), &request)
		if err != nil {
			t.Error(err)
		}
		return d
	}
	var held [orgs]atomic.Int64
	var lasting [orgs]string // one slot of each is held throughout
	for org := range orgs {
		lasting[org] = decide(org, "take", "").Receipt.Hold
		held[org].Add(1)
	}
	var done atomic.Bool
	var callers sync.WaitGroup
	stop := func() { done.Store(true); callers.Wait() }
	defer stop()
	for i := range 500 {
		callers.Go(func() {
			for org := i % orgs; !done.Load(); time.Sleep(time.Duration(50+i/5) * time.Millisecond) {
				if d := decide(org, "take", ""); d.Allowed() {
					if n := held[org].Add(1); n > limit {
						t.Errorf("%d requests in progress", n)
					}
					admitted.Add(1)
					time.Sleep(30 * time.Millisecond)
					held[org].Add(-1)
					decide(org, "release", d.Receipt.Hold)
					decide(org, "release", d.Receipt.Hold)
				}
			}
		})
	}
	for range 3 {
		before, leaver := admitted.Load(), c.Nodes[0]
		nodetest.Eventually(t, "slots change hands", func() bool { return admitted.Load() > before+100 })
		c.Nodes = c.Nodes[1:]
		balance()
		if err := leaver.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Add()
		balance()
	}
	stop()
	for org := range orgs {
		same(t, "left", c.Left(fmt.Sprintf(`{"route":"GET /a","params":{"org":"%d"}}`, org)), fmt.Sprint("running=4 quota=", 1000000-orgs-admitted.Load()))
		same(t, "refusal of the renewal", decide(org, "renew", lasting[org]).Reason, "")
	}
}

func TestAllowancesCountByParamsAndIgnoreTemplates(t *testing.T) {
	t.Parallel()
	c := oneBy(t, `version: 1
response: {refusal: {status: 503}}
allowances: {invite: {team: {kind: bucket, key: params.org, limit: 1, window: 1m}}}`)
	for _, e := range []exchange{{"a", "allowed, invite/team 0/1"}, {"b", "allowed, invite/team 0/1"}, {"a", "bucket 429, invite/team 0/1 wait 60"}} {
		same(t, e.members, outline(nodetest.Parse[nodetest.Decision](t, c.Allowance("invite", `{"params":{"org":"`+e.members+`"}}`))), e.want)
	}
	_, answer := c.Post("/v1/allowances/invite", "application/json", `{}`)
	same(t, "missing", nodetest.Parse[map[string]any](t, answer)["field"], "params.org")
}
