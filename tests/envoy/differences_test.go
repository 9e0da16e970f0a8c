package envoy

import (
	"strings"
	"testing"
	"time"
)

const tenADay = `
domain: shop
descriptors:
  - {key: user, rate_limit: {unit: day, requests_per_unit: 10}}
  - {key: user, value: banned, rate_limit: {unit: day, requests_per_unit: 0}}
  - {key: path, value: "/a/*/c", rate_limit: {unit: day, requests_per_unit: 10}}
  - {key: model, quota_mode: true, rate_limit: {unit: day, requests_per_unit: 10}}
  - {key: a, descriptors: [{key: b, rate_limit: {unit: day, requests_per_unit: 10}}]}
`

// differences lists where weir is meant to differ, with fixed_windows: false.
var differences = []struct {
	name           string
	steps          string // calls and waits, from midnight on
	original, weir string // answers to the last call
}{
	{"no second burst at the edge of a window", "23h59m; user=x *10; 1m; user=x *10",
		"OK, OK 0 of 10/DAY", "OVER_LIMIT, OVER_LIMIT 0 of 10/DAY"},
	{"hits drain steadily", "user=x *10; 12h; user=x",
		"OVER_LIMIT, OVER_LIMIT 0 of 10/DAY", "OK, OK 4 of 10/DAY"},
	{"a refused request spends nothing", "user=x *6; user=x *6; user=x",
		"OVER_LIMIT, OVER_LIMIT 0 of 10/DAY", "OK, OK 3 of 10/DAY"},
	{"nor does it spend other limits", "user=x *10; user=x user=y",
		"OVER_LIMIT, OVER_LIMIT 0 of 10/DAY, OK 9 of 10/DAY", "OVER_LIMIT, OVER_LIMIT 0 of 10/DAY, OK 10 of 10/DAY"},
	{"nor does it make 0 hits fail", "user=x *10; user=x; user=x +0",
		"OVER_LIMIT, OVER_LIMIT 0 of 10/DAY", "OK, OK 0 of 10/DAY"},
	{"a debt lasts, for one more window at most", "user=x +1000; 36h; user=x +0",
		"OK, OK 10 of 10/DAY", "OK, OK 5 of 10/DAY"},
	{"a ban refuses 0 hits", "user=banned +0",
		"OK, OK 0 of 0/DAY", "OVER_LIMIT, OVER_LIMIT 0 of 0/DAY"},
	{"another limit keeps the spent share", "user=x *5; user=x /100",
		"OK, OK 94 of 100/DAY", "OK, OK 49 of 100/DAY"},
	{"different descriptors never share a bucket", "a=1_b_2,b=3 *10; a=1,b=2_b_3",
		"OVER_LIMIT, OVER_LIMIT 0 of 10/DAY", "OK, OK 9 of 10/DAY"},
	{"a key does not match a key with a value", "user_banned=x",
		"OVER_LIMIT, OVER_LIMIT 0 of 0/DAY", "OK, OK 0"},
	{"a call without descriptors is an invalid argument", "",
		"error Unknown", "error InvalidArgument"},

	// Here weir follows later versions of the original.
	{"negative hits give back", "user=x *5; user=x -2",
		"OK, OK 3 of 10/DAY", "OK, OK 7 of 10/DAY"},
	{"a wildcard may be anywhere", "path=/a/b/c",
		"OK, OK 0", "OK, OK 9 of 10/DAY"},
	{"an exhausted quota shows in its status", "model=x *10; model=x model=y",
		"OK, OK 0 of 10/DAY, OK 9 of 10/DAY", "OK, OVER_LIMIT 0 of 10/DAY, OK 9 of 10/DAY"},
	{"quotas refuse if all are exhausted", "model=x *10; model=x",
		"OK, OK 0 of 10/DAY", "OVER_LIMIT, OVER_LIMIT 0 of 10/DAY"},
}

func TestIntendedDifferences(t *testing.T) {
	for _, d := range differences {
		t.Run(d.name, func(t *testing.T) {
			p, clock := startDrainingPair(t, "shop", tenADay)
			var original, weir string
			for step := range strings.SplitSeq(d.steps, "; ") {
				if wait, err := time.ParseDuration(step); err == nil {
					clock.Advance(wait)
				} else {
					original, weir = p.original.ask(t, p.domain, step), p.weir.ask(t, p.domain, step)
				}
			}
			if original != d.original {
				t.Errorf("the original: got %s, want %s", original, d.original)
			}
			if weir != d.weir {
				t.Errorf("weir: got %s, want %s", weir, d.weir)
			}
		})
	}
}

// The original names the end of its window. weir names the time until the bucket is empty, or until a
// refused call would pass.
func TestDurationUntilResetDiffers(t *testing.T) {
	p, clock := startDrainingPair(t, "shop", tenADay)
	clock.Advance(time.Hour)
	reset := func(s service, call string) time.Duration {
		response, err := s(t.Context(), request(p.domain, call))
		if err != nil {
			t.Fatal(err)
		}
		return response.Statuses[0].DurationUntilReset.AsDuration()
	}
	for _, c := range []struct {
		call           string
		original, weir time.Duration
	}{
		{"user=x *5", 23 * time.Hour, 12 * time.Hour},
		{"user=x *6", 23 * time.Hour, 144 * time.Minute},
	} {
		if original, weir := reset(p.original, c.call), reset(p.weir, c.call); original != c.original || weir != c.weir {
			t.Errorf("%s: got %s and %s, want %s and %s", c.call, original, weir, c.original, c.weir)
		}
	}
}
