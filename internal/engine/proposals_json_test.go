package engine

import (
	"slices"
	"testing"

	"github.com/go-json-experiment/json"

	"weir/internal/names"
)

// Earlier releases write and read proposals with a JSON library.
func TestProposalsKeepTheirEncoding(t *testing.T) {
	type released struct {
		Name   []byte `json:"name"`
		Counts bool   `json:"counts"`
	}
	var list []Proposal
	var same []released
	for i, name := range []string{"\x01\xff\xfe", "a", "", `"},{`} {
		list = append(list, Proposal{names.Name(name), i%2 == 0})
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
