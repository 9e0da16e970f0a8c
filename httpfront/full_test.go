package httpfront

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func ofAddress(last int) string {
	return fmt.Sprintf(`{"route":"GET /plain","caller":{"ip":"192.0.2.%d"}}`, last)
}

// Each caller has two buckets, so there is no capacity for the ninth caller.
func TestFullOfLiveBuckets(t *testing.T) {
	const fresh = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[` + callerBuckets + `]}`
	const unestimated = "weir_full_total{policy=\"estimate\"} 0\n"
	admitted := strings.Replace(fresh, `"degraded":false`, `"degraded":true`, 1)
	noRoom := strings.Replace(denied, `"unreachable"`, `"full"`, 1)
	refused := strings.Replace(noRoom, `"buckets":[]`,
		`"buckets":[{"bucket":"global","allowed":false,"limit":50,"remaining":50,"retry_after":0,"reset_after":0}]`, 1)
	looked := strings.Replace(noRoom, `"buckets":[]`,
		`"buckets":[{"bucket":"global","allowed":false,"limit":50,"remaining":50,"retry_after":0,"reset_after":0},`+
			`{"bucket":"plain","allowed":false,"limit":2,"remaining":2,"retry_after":0,"reset_after":0}]`, 1)
	for _, c := range []struct{ onFull, answer, look, counted string }{
		{"admit", admitted, `{"allowed":true,"headers":{},"effects":[],"degraded":true,"buckets":[` +
			`{"bucket":"global","allowed":true,"limit":50,"remaining":50,"retry_after":0,"reset_after":0},` +
			`{"bucket":"plain","allowed":true,"limit":2,"remaining":2,"retry_after":0,"reset_after":0}]}`,
			"weir_full_total{policy=\"admit\"} 20\n" + unestimated + "weir_full_total{policy=\"refuse\"} 0\n"},
		{"refuse", refused, looked, "weir_full_total{policy=\"admit\"} 0\n" + unestimated + "weir_full_total{policy=\"refuse\"} 22\n"},
	} {
		t.Run(c.onFull, func(t *testing.T) {
			n := start(t, smallRoom(c.onFull, 16))
			for i := range 8 {
				same(t, "there is room", n.Decide(plainOf(fmt.Sprint(i), "")), fresh)
			}
			for i := range 10 {
				same(t, "there is none", n.Decide(plainOf(fmt.Sprint(8+i%2), "")), c.answer)
			}
			same(t, "a look", n.Decide(peek(plainOf("8", ""))), c.look)
			// Existing buckets still count.
			n.Decide(plainOf("0", ""))
			if third := n.Decide(plainOf("0", "")); !strings.Contains(third, `"allowed":false`) || !strings.Contains(third, `"retry_after":5`) {
				t.Errorf("the third of a bucket that is held: %s", third)
			}
			same(t, "counted", n.Scrape("weir_bucket_capacity", "weir_buckets_held", "weir_full_total"),
				"weir_bucket_capacity 16\nweir_buckets_held 16\n"+c.counted)
		})
	}
}

// Callers without an account can use only half of the capacity. Drained buckets free it for
// others.
func TestAddressesCannotUseAllCapacity(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.Start(smallRoom("refuse", 16))
		allowed := func(answer string) bool { return strings.HasPrefix(answer, `{"allowed":true`) }
		for i := range 10 {
			if got := allowed(n.Decide(ofAddress(i))); got != (i < 4) {
				t.Errorf("address %d: allowed %t", i, got)
			}
		}
		for i := range 5 {
			if got := allowed(n.Decide(plainOf(fmt.Sprint(i), ""))); got != (i < 4) {
				t.Errorf("account %d: allowed %t", i, got)
			}
		}
		w.Clock.Advance(time.Minute)
		time.Sleep(1100 * time.Millisecond) // a full node then sweeps all tables
		if !allowed(n.Decide(ofAddress(99))) {
			t.Error("there is no room after all buckets have drained")
		}
		if !allowed(n.Decide(plainOf("99", ""))) {
			t.Error("there is no room for an account after all buckets have drained")
		}
	})
}
