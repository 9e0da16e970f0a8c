package replay

import "testing"

func TestCountsByTheRestOfAPath(t *testing.T) {
	opts := options(t, "buckets: {b: {limit: 1, window: 1h, key: [params.object]}}\nroutes: {\"GET /{object...}\": [b]}\n")
	report := replay(t, opts, lines("192.0.2.1", "/a/b", 0, 1, 2)+lines("192.0.2.1", "/a/c", 3))
	same(t, []int64{report.Counted, report.Refused}, "[4 2]")
}
