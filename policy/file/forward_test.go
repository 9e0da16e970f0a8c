package file_test

import (
	"fmt"
	"net/netip"
	"testing"

	"weir/policy"
	"weir/policy/file"
)

func TestForwardAuth(t *testing.T) {
	parse := func(source string) (*policy.Policy, string) {
		t.Helper()
		p, warnings, err := file.Parse("p.yaml", []byte("version: 1\n"+source))
		if err != nil {
			t.Fatal(err)
		}
		return p, fmt.Sprint(warnings)
	}
	p, warnings := parse("forward_auth: {from: [10.0.0.0/8, \"fd00::/8\", 192.0.2.1/32], identity_headers: [X-Weir-Account, x-weir-flags]}\nstrip_prefixes: [/shop/v<digits>, /x]\n")
	if got := fmt.Sprint(p.ForwardAuth.IdentityHeaders, p.StripPrefixes, warnings); got != "[x-weir-account x-weir-flags] [/shop/v<digits> /x][]" {
		t.Error(got)
	}
	for address, want := range map[string]bool{
		"10.1.2.3": true, "::ffff:10.1.2.3": true, "fd12::1": true, "192.0.2.1": true, "192.0.2.2": false, "11.0.0.1": false, "::1": false,
	} {
		if got := p.ForwardAuth.Trusts(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s is believed: %t", address, got)
		}
	}
	if p.ForwardAuth.Trusts(netip.Addr{}) {
		t.Error("no address is believed")
	}

	p, _ = parse("")
	if got := fmt.Sprint(p.ForwardAuth, p.StripPrefixes, p.Fields); got != "{[] [] map[]} [/api /v<digits>] none" {
		t.Errorf("left out: %s", got)
	}
	p, _ = parse("strip_prefixes: []\n")
	if len(p.StripPrefixes) != 0 {
		t.Errorf("no prefixes: %q", p.StripPrefixes)
	}
	const want = "[p.yaml:2: forward_auth has no effect without both from and identity_headers; write both, or leave it out]"
	for _, half := range []string{"from: [10.0.0.0/8]", "identity_headers: [x-weir-account]"} {
		if _, warnings := parse("forward_auth: {" + half + "}\n"); warnings != want {
			t.Errorf("%s: %s", half, warnings)
		}
	}
}

func TestWarnsOfRoutesThatDifferByCase(t *testing.T) {
	_, warnings, err := file.Parse("p.yaml", []byte("version: 1\nroutes:\n  GET /Shops: []\n  GET /shops: []\n"))
	const want = `[p.yaml:4: route "GET /shops" differs from route "GET /Shops" in line 3 only by letter case; with forward-auth, requests for both count as the first]`
	if got := fmt.Sprint(warnings); err != nil || got != want {
		t.Errorf("error %v, warnings\n got %s\nwant %s", err, got, want)
	}
}
