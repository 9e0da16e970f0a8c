package capacity

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/bench/internal/load"
	"weir/node/daemon"
	"weir/policy/file"
)

func same(t *testing.T, got any, want string) {
	t.Helper()
	if got := fmt.Sprint(got); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

// configOf returns a test of 100 calls.
func configOf(t *testing.T, source string) Config {
	t.Helper()
	p, _, err := file.Parse("policy", []byte(source))
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Options: Options{Orgs: 2, CallersPerOrg: 2, LimitedOrgs: 1, Cost: 1, P99: time.Hour, MaxRate: 1},
		Load:    load.Config{Connections: 2, Rate: 10_000, Duration: 10 * time.Millisecond, Batch: 1, Spread: load.Uniform, Keys: 1},
		Policy:  p, Callers: "session", Log: io.Discard,
	}
}

func oneBucket(t *testing.T, fields string) Config {
	return configOf(t, "version: 1\nbuckets: {b: {"+fields+"}}\nroutes: {'*': [b]}")
}

// addNode starts a node that joins no other.
func addNode(t *testing.T, c *Config) {
	t.Helper()
	var config daemon.Config // it listens at free ports
	config.Policy = c.Policy
	n, err := daemon.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Kill() })
	c.Targets = append(c.Targets, load.Target{Address: n.Self().HTTP})
}

func TestEveryExamplePolicyWorks(t *testing.T) {
	paths, _ := filepath.Glob("../../../examples/*.yaml")
	if len(paths) == 0 {
		t.Fatal("no examples")
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			source, _ := os.ReadFile(path)
			c := configOf(t, string(source))
			c.Load.Batch = 3
			addNode(t, &c)
			r, err := Run(t.Context(), c)
			if err != nil {
				t.Fatal(err, r)
			}
			same(t, r.Steps[0].Allowed+r.Steps[0].Refused, "300")
		})
	}
}

func TestSecondRunContinuesTheCountsOfTheFirst(t *testing.T) {
	c := oneBucket(t, "limit: 7, window: 300d, key: [params.org]")
	c.LimitedOrgs = 2
	addNode(t, &c)
	for _, want := range []string{"14 86 [b]", "0 100 [b]"} {
		r, err := Run(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		same(t, fmt.Sprint(r.Steps[0].Allowed, r.Steps[0].Refused, r.Verification.Limits), want)
	}
}

func TestChosenRouteHasAnySpellingAndOnlyItsOwnBuckets(t *testing.T) {
	c := configOf(t, `version: 1
buckets: {album: {limit: 900, window: 1h, key: [params.id]}, other: {limit: 9, window: 1h}}
routes: {"GET /albums/{id}": [album], GET /other: [other]}`)
	addNode(t, &c)
	for _, name := range []string{"GET /albums/{id}", "GET /albums/:id"} {
		c.Routes = []string{name}
		r, err := Run(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		same(t, fmt.Sprint(r.Steps[0].Allowed, r.Verification.NotCompared), "100 [album]")
	}
}

func TestSeparateNodesAndOtherPoliciesStopTheTest(t *testing.T) {
	c := oneBucket(t, "limit: 7, window: 1h")
	addNode(t, &c)
	addNode(t, &c)
	_, err := Run(t.Context(), c)
	same(t, err, c.Targets[0].URL()+" and "+c.Targets[1].URL()+" are not one cluster: both allowed a request under a limit of 1; check --join, and see weir status")
	c.Targets = c.Targets[:1]
	c.Policy = oneBucket(t, "limit: 8, window: 1h").Policy
	_, err = Run(t.Context(), c)
	same(t, err, c.Targets[0].URL()+`: the node runs another policy than --policy: * has the limits "b 7" there, and "b 8" in the file`)
}

func TestAnnouncementNamesWhatCustomersMayNotice(t *testing.T) {
	c := configOf(t, `version: 1
buckets:
  monthly: {limit: 9, period: month, key: [params.org], report: true, notify: [80%]}
  mail: {limit: 9, window: 1m, key: [route]}
routes: {GET /a: [monthly], GET /b: [mail]}`)
	c.LimitedOrgs = 2
	const begins = "Testing 1 route with 4 callers in 2 organisations, named weir-load-test-*, from 2001:db8::/32. They use "
	text, _ := Announcement(c)
	same(t, text, begins+`2 counts.
They leave up to 2 rows in weir usage, until the next period ends: monthly.
Nodes with a webhook will send notices when they reach a threshold of monthly.
Left out:
  GET /b: real callers share the count of mail; name the route with --route to spend it
`)
	c.Routes = []string{"GET /b"}
	text, _ = Announcement(c)
	same(t, text, begins+`1 count.
They leave nothing in weir usage.
No notices will be sent.
Real callers may be refused, because the test spends their count in mail.
`)
}

// Each count has a limit of 10, and is empty before a step of 30 seconds.
func TestLedgerFindsWrongAnswers(t *testing.T) {
	const of = "b of weir-load-test-1-1: "
	for _, tt := range []struct {
		kind                    string
		allowed, refused, after int64
		want                    string
	}{
		{"window: 1m", 16, 9, 0, "true []"},
		{"window: 1m", 17, 9, 0, "false [" + of + "17 units were allowed, but the limit permits 16]"},
		{"window: 1m", 5, 0, 9, "false []"},
		{"window: 1m", 9, 1, 9, "false [*: weir-load-test-1-1 was refused within its limits]"},
		{"period: day", 6, 0, 4, "true []"},
		{"period: day", 6, 0, 8, "false [" + of + "6 of 6 units were allowed, but the cluster has counted 2]"},
		{"rolling: 1h", 6, 0, 3, "false [" + of + "6 of 6 units were allowed, but the cluster has counted 7]"},
		{"period: minute", 20, 1, 0, "true []"},
		{"hold: 1m", 50, 0, 8, "false [" + of + "2 slots are still held]"},
	} {
		c := oneBucket(t, "limit: 10, "+tt.kind)
		traffic, _ := newTraffic(&c)
		r := traffic.requests[0]
		r.allowed.Store(tt.allowed)
		r.refused.Store(tt.refused)
		from := time.Date(2026, 1, 1, 12, 0, 45, 0, time.UTC)
		var v Verification
		v.compare(traffic, map[*count]int64{r.spends[0].count: 10}, map[*count]int64{r.spends[0].count: tt.after}, from, from.Add(30*time.Second))
		same(t, fmt.Sprint(v.conclude(traffic), v.Faults), tt.want)
	}
}

func TestStepsCloseInOnTheCapacity(t *testing.T) {
	for capacity, want := range map[float64]string{
		0:    "[500 500 250 125 62]",
		1300: "[500 1000 2000 2000 1500 1250 1375]",
		9000: "[500 1000 2000 3000]",
	} {
		var steps []Step
		var rates []float64
		for rate := 500.0; rate > 0; rate = nextRate(steps, 3000) {
			steps = append(steps, Step{Rate: rate, Kept: rate <= capacity})
			rates = append(rates, rate)
		}
		same(t, rates, want)
	}
}

func TestStepNamesTheBottleneckOfTheGenerator(t *testing.T) {
	slow := load.Percentiles{P99: 1001}
	for want, r := range map[string]load.Result{
		"true ":             {Busy: 1},
		"false ":            {Degraded: 1},
		"false cpu":         {Latency: slow, ClientCPU: 100, CallsPerSecond: 19_000},
		"false scheduling":  {Latency: slow, Oversleep: 600},
		"false connections": {Latency: slow, Busy: 1},
	} {
		r.Calls = 1
		s := newStep(&r, time.Millisecond, 2)
		same(t, fmt.Sprint(s.Kept, " ", s.Bottleneck), want)
	}
}
