package file_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/policy/file"
)

func TestWaitAndQueueOfAConcurrencyLimit(t *testing.T) {
	for fields, want := range map[string]string{
		"hold: 1m, wait: 30s":                "30s 0 0s",
		"hold: 1m, wait: 30s, queue: 10000":  "30s 10000 0s",
		"hold: 1m, wait: 30s, queue: 10001":  "from 1 to 10",
		"hold: 1m, wait: 30s, queue: 0":      "from 1 to 10",
		"hold: 1m, wait: 30":                 "write a duration from 1ms to 366d",
		"hold: 1m, queue: 5":                 "belongs to buckets with hold and wait; leave it out",
		"window: 1m, wait: 30s, queue: 5":    "belongs to buckets with hold and wait; leave it out",
		"hold: 1m, wait: 30s, block_for: 1m": "would punish a request for waiting; remove wait, or move block_for to a bucket with a window",
	} {
		p, _, err := file.Parse("p.yaml", []byte("version: 1\nbuckets: {b: {limit: 1, "+fields+"}}"))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(p.Buckets[0].SlotWait, p.Buckets[0].Queue, p.Buckets[0].Wait)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
}

func TestRouteCannotWaitForATurnAndForASlot(t *testing.T) {
	const buckets = "version: 1\nbuckets: {rate: {limit: 1, window: 1s, wait: 5s}, slots: {limit: 1, hold: 1m, wait: 5s}}\n"
	const want = `p.yaml:3: route "GET /" waits for a turn in "rate" and for a slot in "slots", ` +
		`but a request can wait for only one of them; remove wait from "rate"`
	for _, route := range []string{"[rate, slots]", "[slots, rate]"} {
		if _, _, err := file.Parse("p.yaml", []byte(buckets+"routes: {GET /: "+route+"}")); fmt.Sprint(err) != want {
			t.Errorf("%s: got %v, want %s", route, err, want)
		}
	}
}
