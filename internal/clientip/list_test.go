package clientip

import (
	"strings"
	"testing"
)

// Nothing that the client sends changes what the proxy appends.
func FuzzForwarded(f *testing.F) {
	f.Add(`for="`, `a",for=203.0.113.1;\`)
	f.Add(`\`, ``)
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	f.Fuzz(func(t *testing.T, sent, host string) {
		rest, element := cutLast(sent+`, for="192.0.2.1";host="`+escape.Replace(host)+`"`, ',')
		if got := forwardedFor(element); got != "192.0.2.1" || rest != sent {
			t.Errorf("got %q after %q", got, rest)
		}
	})
}
