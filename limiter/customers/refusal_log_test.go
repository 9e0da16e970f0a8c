package customers

import (
	"fmt"
	"testing"
	"time"

	"weir/policy"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// refuse adds a refusal of a caller to the log.
func (l *refusalLog) refuse(t testing.TB, from policy.Caller, route string, at time.Time) {
	t.Helper()
	keys := policy.NewKeys([16]byte{}, 1021)
	hash, err := new(policy.Policy).Caller(keys, &from)
	if err != nil {
		t.Fatal(err)
	}
	l.add(&Refused{Reason: "bucket", Bucket: "b", Route: route, From: &from, Caller: hash}, at, new(policy.Policy), keys)
}

// routes returns the routes of an account's refusals, with their number.
func (l *refusalLog) routes(account string, now time.Time) (routes string) {
	for _, r := range l.of(new(policy.Policy).AccountHash(policy.NewKeys([16]byte{}, 1021), &policy.Caller{Account: account}), now) {
		routes += fmt.Sprint(r.Route, "=", r.Count, " ")
	}
	return routes
}

func TestFloodOfAddressesDisplacesNoAccount(t *testing.T) {
	l := newRefusalLog()
	l.refuse(t, policy.Caller{Account: "1001"}, "a", noon)
	for i := range 4 * logPages * pageEntries {
		l.refuse(t, policy.Caller{IP: fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255)}, "a", noon.Add(time.Second))
	}
	same(t, "remembered", l.routes("1001", noon), "a=1 ")
	for i := range l.addresses {
		if n := len(l.addresses[i].entries); n != pageEntries {
			t.Fatalf("page %d has %d records", i, n)
		}
	}
}

// The first route is refused again, so the second one is the oldest.
func TestFullPageForgetsOldestRefusal(t *testing.T) {
	l := newRefusalLog()
	add := func(route, second int) {
		l.refuse(t, policy.Caller{Account: "1001"}, fmt.Sprint(route), noon.Add(time.Duration(second)*time.Second))
	}
	for i := range pageEntries {
		add(i, i)
	}
	add(0, pageEntries)
	add(99, pageEntries+1)
	same(t, "remembered", l.routes("1001", noon), "99=1 0=2 15=1 14=1 13=1 12=1 11=1 10=1 9=1 8=1 7=1 6=1 5=1 4=1 3=1 2=1 ")
}

// After ten minutes without refusals, the count starts again.
func TestRefusalLogForgetsAfterTenMinutes(t *testing.T) {
	l := newRefusalLog()
	for _, minute := range []time.Duration{0, 9, 18} {
		l.refuse(t, policy.Caller{Account: "1001"}, "a", noon.Add(minute*time.Minute))
	}
	same(t, "continuous", l.routes("1001", noon.Add(27*time.Minute)), "a=3 ")
	same(t, "ended", l.routes("1001", noon.Add(28*time.Minute)), "")
	texts := func() (n int) {
		for p := range l.pages() {
			for _, r := range p.entries {
				n += len(r.Route)
			}
		}
		return n
	}
	l.erase(noon.Add(28*time.Minute - 1))
	same(t, "private data", texts(), 1)
	l.erase(noon.Add(28 * time.Minute))
	same(t, "private data after ten minutes", texts(), 0)
	l.refuse(t, policy.Caller{Account: "1001"}, "a", noon.Add(28*time.Minute))
	same(t, "anew", l.routes("1001", noon.Add(28*time.Minute)), "a=1 ")
}

func TestRepeatedRefusalAllocatesNothing(t *testing.T) {
	l := newRefusalLog()
	keys := policy.NewKeys([16]byte{}, 1021)
	r := &Refused{Reason: "bucket", Bucket: "b", Route: "GET /a", From: &policy.Caller{Account: "1001", IP: "10.0.3.17"}, Caller: 7}
	l.add(r, noon, new(policy.Policy), keys)
	same(t, "allocations", testing.AllocsPerRun(100, func() { l.add(r, noon, new(policy.Policy), keys) }), 0)
}

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestRefusalsShowOneSpellingOfAnAddress(t *testing.T) {
	for want, spellings := range map[string][]string{
		"127.0.0.1":   {"::ffff:127.0.0.1", "127.0.0.1", "[::FFFF:7f00:1]:80"},
		"2001:db8::1": {"2001:DB8:0::1", "2001:db8::1"},
		"unknown":     {"unknown"},
	} {
		l := newRefusalLog()
		for _, ip := range spellings {
			l.refuse(t, policy.Caller{Account: "1001", IP: ip}, "a", noon)
		}
		var got []string
		for p := range l.pages() {
			for _, r := range p.entries {
				got = append(got, r.IP)
			}
		}
		same(t, "addresses", fmt.Sprint(got), "["+want+"]")
	}
}
