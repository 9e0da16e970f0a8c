package limiter

import (
	"fmt"
	"testing"
	"time"

	"weir/policy"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// refuse adds a refusal of a caller to the journal.
func (j *journal) refuse(t testing.TB, from policy.Caller, route string, at time.Time) {
	t.Helper()
	keys := policy.NewKeys([16]byte{}, 1021)
	hash, err := keys.Caller(&from)
	if err != nil {
		t.Fatal(err)
	}
	j.add(&refused{reason: ReasonBucket, bucket: "b", route: route, from: &from, caller: hash}, at, new(policy.Policy), keys)
}

// routes returns the routes of an account's refusals, with their number.
func (j *journal) routes(account string, now time.Time) (routes string) {
	for _, r := range j.of(policy.NewKeys([16]byte{}, 1021).Owner(&policy.Caller{Account: account}), now) {
		routes += fmt.Sprint(r.Route, "=", r.Count, " ")
	}
	return routes
}

func TestFloodOfAddressesDisplacesNoAccount(t *testing.T) {
	j := newJournal()
	j.refuse(t, policy.Caller{Account: "1001"}, "a", noon)
	for i := range 4 * journalPages * pageRecords {
		j.refuse(t, policy.Caller{IP: fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255)}, "a", noon.Add(time.Second))
	}
	same(t, "remembered", j.routes("1001", noon), "a=1 ")
	for i := range j.addresses {
		if n := len(j.addresses[i].records); n != pageRecords {
			t.Fatalf("page %d has %d records", i, n)
		}
	}
}

// The first route is refused again, so the second one is the oldest.
func TestFullPageForgetsOldestRefusal(t *testing.T) {
	j := newJournal()
	add := func(route, second int) {
		j.refuse(t, policy.Caller{Account: "1001"}, fmt.Sprint(route), noon.Add(time.Duration(second)*time.Second))
	}
	for i := range pageRecords {
		add(i, i)
	}
	add(0, pageRecords)
	add(99, pageRecords+1)
	same(t, "remembered", j.routes("1001", noon), "99=1 0=2 15=1 14=1 13=1 12=1 11=1 10=1 9=1 8=1 7=1 6=1 5=1 4=1 3=1 2=1 ")
}

// After ten minutes without refusals, the count begins anew.
func TestJournalForgetsAfterTenMinutes(t *testing.T) {
	j := newJournal()
	for _, minute := range []time.Duration{0, 9, 18} {
		j.refuse(t, policy.Caller{Account: "1001"}, "a", noon.Add(minute*time.Minute))
	}
	same(t, "continuous", j.routes("1001", noon.Add(27*time.Minute)), "a=3 ")
	same(t, "ended", j.routes("1001", noon.Add(28*time.Minute)), "")
	texts := func() (n int) {
		for p := range j.pages() {
			for _, r := range p.records {
				n += len(r.Route)
			}
		}
		return n
	}
	j.erase(noon.Add(28*time.Minute - 1))
	same(t, "private data", texts(), 1)
	j.erase(noon.Add(28 * time.Minute))
	same(t, "private data after ten minutes", texts(), 0)
	j.refuse(t, policy.Caller{Account: "1001"}, "a", noon.Add(28*time.Minute))
	same(t, "anew", j.routes("1001", noon.Add(28*time.Minute)), "a=1 ")
}

func TestRepeatedRefusalAllocatesNothing(t *testing.T) {
	j := newJournal()
	keys := policy.NewKeys([16]byte{}, 1021)
	r := &refused{reason: ReasonBucket, bucket: "b", route: "GET /a", from: &policy.Caller{Account: "1001", IP: "10.0.3.17"}, caller: 7}
	j.add(r, noon, new(policy.Policy), keys)
	same(t, "allocations", testing.AllocsPerRun(100, func() { j.add(r, noon, new(policy.Policy), keys) }), 0)
}
