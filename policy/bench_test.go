package policy_test

import (
	"strings"
	"testing"

	"weir/policy"
	"weir/policy/file"
)

// BenchmarkPlan reuses the memory of one plan, as nodes do.
func BenchmarkPlan(b *testing.B) {
	p, err := file.Default()
	if err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct {
		name    string
		request policy.Request
		checks  int
	}{
		{"account", policy.Request{
			Route: "GET /guilds/:guild_id", Params: map[string]string{"guild_id": "42"},
			Caller: policy.Caller{Account: "1001", IP: "203.0.113.7"},
		}, 2},
		{"address", policy.Request{
			Route: "GET /guilds/:guild_id", Params: map[string]string{"guild_id": "42"},
			Caller: policy.Caller{IP: "2001:db8::1"},
		}, 2},
	} {
		b.Run(c.name, func(b *testing.B) {
			var plan policy.Plan
			b.ReportAllocs()
			for b.Loop() {
				plan.Reset()
				if err := p.Plan(&plan, testKeys, &c.request, direct); err != nil || len(plan.Checks) != c.checks {
					b.Fatalf("%d checks, %v", len(plan.Checks), err)
				}
			}
		})
	}
}

// BenchmarkPlanWithoutMode has routes for which weir chooses the order and the mode.
func BenchmarkPlanWithoutMode(b *testing.B) {
	p, _, err := file.Parse("limits.yaml", []byte(`version: 1
buckets:
  abuse:   {limit: 600, window: 10m, block_for: 1h}
  user:    {limit: 20, window: 1s}
  hourly:  {limit: 900, window: 1h}
  monthly: {limit: 5000, period: month, key: [params.org], report: true}
routes: {GET /one: [user], GET /two: [user, monthly], GET /four: [monthly, abuse, hourly, user]}`))
	if err != nil {
		b.Fatal(err)
	}
	for _, name := range []string{"one", "two", "four"} {
		b.Run(name, func(b *testing.B) {
			var plan policy.Plan
			request := policy.Request{Route: "GET /" + name, Params: policy.Params{"org": "acme"}, Caller: policy.Caller{Account: "1001"}}
			b.ReportAllocs()
			for b.Loop() {
				plan.Reset()
				if err := p.Plan(&plan, testKeys, &request, direct); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkPlanPath includes the path that takes the longest.
func BenchmarkPlanPath(b *testing.B) {
	p, err := file.Default()
	if err != nil {
		b.Fatal(err)
	}
	for _, c := range []struct{ name, target string }{
		{"ordinary", "/api/v1/guilds/42/emojis?limit=5"},
		{"encoded slash", "/api/v1/guilds/4%2F2/emojis"},
		{"worst", "//" + strings.Repeat("guilds%2F/;%5C", policy.MaxSegments/3-1) + strings.Repeat(";", 4000)},
	} {
		b.Run(c.name, func(b *testing.B) {
			var plan policy.Plan
			request := policy.Request{Caller: policy.Caller{Account: "1001"}}
			b.ReportAllocs()
			for b.Loop() {
				plan.Reset()
				if err := p.Plan(&plan, testKeys, &request, proxied(c.target)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkPlanPathBesideScripts has routes of scripts, so each path is searched for one.
func BenchmarkPlanPathBesideScripts(b *testing.B) {
	const rules = "version: 1\nbuckets: {b: {limit: 5, window: 1m}}\nroutes: {GET /login.php: [b], GET /guilds/:id/emojis: [b]}"
	p, _, err := file.Parse("p.yaml", []byte(rules))
	if err != nil {
		b.Fatal(err)
	}
	var plan policy.Plan
	request := policy.Request{Caller: policy.Caller{Account: "1001"}}
	b.ReportAllocs()
	for b.Loop() {
		plan.Reset()
		if err := p.Plan(&plan, testKeys, &request, proxied("/api/v1/guilds/42/emojis?limit=5")); err != nil {
			b.Fatal(err)
		}
	}
}
