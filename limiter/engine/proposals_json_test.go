package engine

import (
	"slices"
	"testing"
)

func TestProposalsKeepTheirEncoding(t *testing.T) {
	const want = `[{"name":"Af/+","counts":true},{"name":"YQ==","counts":false},{"name":"","counts":true}]`
	list := []Proposal{{"\x01\xff\xfe", true}, {"a", false}, {"", true}}
	if got := encodeProposals(list); got != want {
		t.Errorf("encoded %s, want %s", got, want)
	}
	if got, ok := decodeProposals(want); !ok || !slices.Equal(got, list) {
		t.Errorf("decoded %+v", got)
	}
	for _, text := range []string{"", "[]", "null", `[{"name":"}]`, `[{"name":"?","counts":true}]`, `[{"name":"YQ==","counts":1}]`, `[{"name":"YQ==","counts":true}`} {
		if got, ok := decodeProposals(text); ok {
			t.Errorf("decoded %+v from %q", got, text)
		}
	}
}
