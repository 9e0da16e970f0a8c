package hosts

import (
	"net/netip"
	"strings"
	"testing"
)

func parse(list string) (ips []netip.Addr) {
	for ip := range strings.FieldsSeq(list) {
		ips = append(ips, netip.MustParseAddr(ip))
	}
	return ips
}

func TestChoosePrefersTheBoundAddressAndAvoidsLoopback(t *testing.T) {
	for _, c := range []struct{ ips, listener, want string }{
		{"2001:db8::1 192.0.2.1", "192.0.2.1:7947", "192.0.2.1"},
		{"::1 127.0.0.1", "127.0.0.1:7947", "127.0.0.1"},
		{"2001:db8::1 192.0.2.1", ":7946", "2001:db8::1"},
		{"127.0.1.1 192.0.2.1", "[::]:7947", "192.0.2.1"},
		{"127.0.1.1", "[::]:7947", "127.0.1.1"},
		{"192.0.2.1", "10.0.0.1:7947", "192.0.2.1"}, // behind NAT
	} {
		if got := Choose(parse(c.ips), c.listener).String(); got != c.want {
			t.Errorf("%s at %s: %s, want %s", c.ips, c.listener, got, c.want)
		}
	}
}

func TestNetworkStandsForExactlyOneAddress(t *testing.T) {
	own := parse("10.0.1.5 10.2.0.7 127.0.0.1 fdaa::3")
	for network, want := range map[string]string{
		"10.0.0.0/16":    "10.0.1.5",
		"10.2.9.9/16":    "10.2.0.7",
		"fdaa::/16":      "fdaa::3",
		"10.0.0.0/8":     "this machine has several addresses in 10.0.0.0/8: [10.0.1.5 10.2.0.7]; give a smaller network",
		"192.168.0.0/16": "this machine has no address in 192.168.0.0/16, only [10.0.1.5 10.2.0.7 127.0.0.1 fdaa::3]",
	} {
		ip, err := In(netip.MustParsePrefix(network), own)
		got := ip.String()
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %s, want %s", network, got, want)
		}
	}
}

func TestOwnAddressesAreNotRemote(t *testing.T) {
	own, err := Own()
	if err != nil {
		t.Fatal(err)
	}
	for _, ip := range append(own, parse("127.0.1.1 0.0.0.0")...) {
		if Remote(ip) {
			t.Errorf("%s is remote", ip)
		}
	}
	if !Remote(netip.MustParseAddr("203.0.113.1")) {
		t.Error("an address for documentation is not remote")
	}
}

func TestChoosePrefersAnAddressOfThisMachine(t *testing.T) {
	own, err := Own()
	if err != nil {
		t.Fatal(err)
	}
	for _, ip := range own {
		if got := Choose(append(parse("203.0.113.77"), ip), ":7946"); !ip.IsLoopback() && got != ip {
			t.Errorf("got %s, want %s", got, ip)
		}
	}
}
