package holder

import (
	"fmt"
	"strings"
	"testing"
)

func TestVerdictHasItsConsequences(t *testing.T) {
	for _, tt := range []struct {
		verdict verdict
		want    string
	}{
		{verdict{peer: peerQuick}, ""},
		{verdict{peer: peerLate}, ""},
		{verdict{peer: peerSlow}, "opensCircuit givesUp complains withholdsLease"},
		{verdict{peer: peerSlow, self: selfStalled}, "complains withholdsLease"},
		{verdict{peer: peerSlow, self: selfLate}, "withholdsLease"},
		{verdict{peer: peerSlow, peerComplains: true}, "opensCircuit complains"},
		{verdict{peer: peerSlow, leaving: true}, "opensCircuit complains"},
		{verdict{silent: true}, "opensCircuit withholdsLease"},
		{verdict{silent: true, self: selfLate, peerComplains: true, leaving: true}, "opensCircuit withholdsLease"},
	} {
		var got []string
		note := func(name string, follows bool) {
			if follows {
				got = append(got, name)
			}
		}
		note("opensCircuit", tt.verdict.opensCircuit())
		note("givesUp", tt.verdict.givesUp())
		note("complains", tt.verdict.complains())
		note("withholdsLease", tt.verdict.withholdsLease())
		expect(t, fmt.Sprintf("%+v", tt.verdict), strings.Join(got, " "), tt.want)
	}
}
