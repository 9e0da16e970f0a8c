package httpfront

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"weir/cluster"
	"weir/httpfront/internal/server"
)

// BenchmarkDecideCall measures a call for decisions without HTTP: reading the body, deciding on
// this node, and writing the answer.
func BenchmarkDecideCall(b *testing.B) {
	const keys = 4096
	for _, c := range []struct {
		name  string
		limit int
		batch int
	}{{"allowed/decisions=1", 1e9, 1}, {"allowed/decisions=100", 1e9, 100}, {"refused/decisions=1", 1, 1}, {"refused/decisions=100", 1, 100}} {
		b.Run(c.name, func(b *testing.B) {
			n := start(b, setup{Rules: fmt.Sprintf(`
version: 1
global: {limit: 1000000000, window: 1h}
buckets: {"guild:emojis:list::guild_id": {limit: %d, window: 1h}}
routes: {"GET /guilds/:guild_id/emojis": ["guild:emojis:list::guild_id"]}
`, c.limit), Change: func(c *cluster.Config) { c.Replicas = 0 }})
			bodies := make([][]byte, keys/c.batch)
			r := &server.Request{Context: context.Background()}
			for i := range bodies {
				elements := make([]string, c.batch)
				for j := range elements {
					elements[j] = fmt.Sprintf(`{"route":"GET /guilds/:guild_id/emojis","params":{"guild_id":"42"},"caller":{"account":"%012d","credential":"session","ip":"203.0.113.7"}}`, i*c.batch+j)
				}
				bodies[i] = []byte(strings.Join(elements, ","))
				if c.batch > 1 {
					bodies[i] = []byte("[" + string(bodies[i]) + "]")
				}
				for range 2 { // the first call takes the only unit, the second one is refused for the first time
					r.Body = bodies[i]
					n.Front.(*Front).decide(r)
				}
			}
			refused := []byte(`"allowed":false`)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				r.Body = bodies[i%len(bodies)]
				if a := n.Front.(*Front).decide(r); a.Status != 200 || bytes.Contains(a.Body, refused) != (c.limit == 1) {
					b.Fatalf("%d: %s", a.Status, a.Body)
				}
			}
		})
	}
}

// BenchmarkCheckCall measures the same for generic limits: one, two that need a peek before the
// take, and two of one group.
func BenchmarkCheckCall(b *testing.B) {
	n := start(b, setup{Rules: noRules, Change: func(c *cluster.Config) { c.Replicas = 0 }})
	const check = `{"key":"tenant:%012d","limit":1000000000,"window":"100h","cost":1%s}`
	for _, c := range []struct {
		name  string
		group string
		each  int
	}{{"one", "", 1}, {"two", "", 2}, {"group", `,"group":"g%d"`, 2}, {"hundred", "", 100}} {
		b.Run(c.name, func(b *testing.B) {
			bodies := make([][]byte, 4096/c.each)
			for i := range bodies {
				checks := make([]string, c.each)
				for j := range checks {
					group := c.group
					if group != "" {
						group = fmt.Sprintf(group, i)
					}
					checks[j] = fmt.Sprintf(check, i*c.each+j, group)
				}
				bodies[i] = []byte(`{"checks":[` + strings.Join(checks, ",") + `]}`)
			}
			r := &server.Request{Context: context.Background()}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				r.Body = bodies[i%len(bodies)]
				if a := n.Front.(*Front).check(r); a.Status != 200 || !bytes.HasPrefix(a.Body, []byte(`{"allowed":true,"degraded":false`)) {
					b.Fatalf("%d: %s", a.Status, a.Body)
				}
			}
		})
	}
}

// BenchmarkSearch measures the README's search without HTTP. It counts in a rate limit and in a reported, refundable month.
func BenchmarkSearch(b *testing.B) {
	n := start(b, setup{Rules: `
version: 1
buckets:
  user:    {limit: 1000000000, window: 1m, flags: {PRO: 1000}}
  monthly: {limit: 1000000000, period: month, key: [params.org], report: true, refund_on: [4xx, 5xx]}
routes: {"GET /orgs/:org/search": [user, monthly]}
response: {headers: always}
`, Change: func(c *cluster.Config) { c.Replicas = 0 }})
	bodies := make([][]byte, 4096)
	r := &server.Request{Context: context.Background()}
	for i := range bodies {
		const search = `{"route":"GET /orgs/:org/search","params":{"org":"%d"},"caller":{"account":"%012d","ip":"203.0.113.7"}}`
		bodies[i] = fmt.Appendf(nil, search, i%1024, i)
		r.Body = bodies[i]
		n.Front.(*Front).decide(r)
	}
	allowed := []byte(`{"allowed":true`)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		r.Body = bodies[i%len(bodies)]
		if a := n.Front.(*Front).decide(r); !bytes.HasPrefix(a.Body, allowed) {
			b.Fatalf("%d: %s", a.Status, a.Body)
		}
	}
}
