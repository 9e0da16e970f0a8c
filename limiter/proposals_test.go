package limiter

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/go-json-experiment/json"

	"weir/internal/names"
	"weir/policy"
)

// Earlier releases write and read proposals with a JSON library.
func TestProposalsKeepTheirEncoding(t *testing.T) {
	type released struct {
		Name   []byte `json:"name"`
		Counts bool   `json:"counts"`
	}
	var list []proposal
	var same []released
	for i, name := range []string{"\x01\xff\xfe", "a", "", `"},{`} {
		list = append(list, proposal{names.Name(name), i%2 == 0})
		same = append(same, released{[]byte(name), i%2 == 0})
		want, err := json.Marshal(same)
		if got := encodeProposals(list); err != nil || got != string(want) {
			t.Errorf("encoded %s, want %s, %v", got, want, err)
		}
		if got, ok := decodeProposals(string(want)); !ok || !slices.Equal(got, list) {
			t.Errorf("decoded %+v from %s", got, want)
		}
	}
	for _, text := range []string{"", "[]", "null", `[{"name":"}]`, `[{"name":"?","counts":true}]`, `[{"name":"YQ==","counts":1}]`, `[{"name":"YQ==","counts":true}`} {
		if got, ok := decodeProposals(text); ok {
			t.Errorf("decoded %+v from %q", got, text)
		}
	}
}

const reportedMonth = `version: 1
buckets: {monthly: {limit: 5, period: month, key: [params.org], report: true}}
routes: {"GET /:org": [monthly]}`

func TestFirstRequestOfACustomerPeeksAtNoOtherCounter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c, _ := start(t, reportedMonth, "n1")
		d, err := l.Decide(t.Context(), &policy.Request{Route: "GET /:org", Params: map[string]string{"org": "acme"}})
		if groups := c.Stats().Local.Load(); err != nil || !d.Allowed() || groups != 1 {
			t.Errorf("allowed %v in %d groups, want one; %v", d.Allowed(), groups, err)
		}
	})
}

func TestAlternativesHaveTheAppendedFingerprints(t *testing.T) {
	p := parse(t, reportedMonth)
	f := names.Fields{Fingerprint: 42, First: noon.Unix(), Label: noon.Unix() + 1, Ends: noon.Unix() + 2}
	var want []uint64
	for _, check := range p.Alternatives(p.Buckets[0], f.Encode()) {
		want = append(want, check.Fingerprint)
	}
	if got := p.AppendAlternatives(nil, p.Buckets[0], &f); len(got) != 33 || !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
