package engine_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"weir/tests/kit/limitertest"

	"weir/internal/records/names"
	"weir/policy"
)

const reportedMonth = `version: 1
buckets: {monthly: {limit: 5, period: month, key: [params.org], report: true}}
routes: {"GET /:org": [monthly]}`

func TestFirstRequestOfACustomerPeeksAtNoOtherCounter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c, _ := limitertest.Start(t, reportedMonth, "n1")
		d, err := l.Decide(t.Context(), &policy.Request{Route: "GET /:org", Params: map[string]string{"org": "acme"}})
		if groups := c.Stats().Local.Load(); err != nil || !d.Allowed() || groups != 1 {
			t.Errorf("allowed %v in %d groups, want one; %v", d.Allowed(), groups, err)
		}
	})
}

func TestAlternativesHaveTheAppendedFingerprints(t *testing.T) {
	p := limitertest.Parse(t, reportedMonth)
	f := names.Fields{Fingerprint: 42, First: limitertest.Noon.Unix(), Label: limitertest.Noon.Unix() + 1, Ends: limitertest.Noon.Unix() + 2}
	var want []uint64
	for _, check := range p.Alternatives(p.Buckets[0], f.Encode()) {
		want = append(want, check.Fingerprint)
	}
	if got := p.AppendAlternatives(nil, p.Buckets[0], &f); len(got) != 33 || !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
