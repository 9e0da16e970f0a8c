package file_test

import (
	"fmt"
	"testing"

	"weir/policy/file"
)

func TestReadsCostsOfRoutes(t *testing.T) {
	const head = `version: 1
forward_auth: {from: 10.0.0.1, identity_headers: x-weir-account}
buckets: {a: {limit: 9, window: 1s}, b: {limit: 9, window: 1s, counts: cost}, s: {limit: 1, hold: 1s}}
routes:
  GET /: `
	for buckets, want := range map[string]string{
		`[a, {b: 2}]`:      "map[b:2] []",
		`{a: 0, b: 9}`:     "map[a:0 b:9] []",
		`[{"a?large": 3}]`: `map[a:3] [p.yaml:5: forward-auth cannot count bucket "a" on route "GET /", because it knows no conditions; decide this route with /v1/decide, or remove ?large]`,
		`[b]`:              `map[] [p.yaml:5: forward-auth cannot count bucket "b" on route "GET /", because it knows no costs; decide this route with /v1/decide, or give it a cost such as {b: 5}]`,
		`[{a: 10}]`:        `map[a:10] [p.yaml:5: the cost of route "GET /" in bucket "a" is 10, so the limit of 9 never admits it; lower the cost, or raise the limit]`,
		`[{a: -1}]`:        `p.yaml:5: the cost of route "GET /" in bucket "a" is -1; write a number from 0 to 50000000000, in plain digits`,
		`[{s: 2}]`:         `p.yaml:5: the cost of route "GET /" in bucket "s" is 2, but a request holds one slot; write the bucket's name without a cost`,
		`[a, {a: 2}]`:      `p.yaml:5: route "GET /" has the bucket "a" twice; keep one`,
		`[{unknown: 2}]`:   `p.yaml:5: a bucket of route "GET /" is unknown; write the name of a declared bucket`,
	} {
		p, warnings, err := file.Parse("p.yaml", []byte(head+buckets))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(p.Routes[0].Costs, warnings)
		}
		if got != want {
			t.Errorf("%s\n got %s\nwant %s", buckets, got, want)
		}
	}
}
