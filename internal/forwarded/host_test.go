package forwarded

import "testing"

func TestSpellingsOfAHostAreOneName(t *testing.T) {
	for header, want := range map[string]string{
		"shop.example": "shop.example", "SHOP.Example": "shop.example", "shop.example:8443": "shop.example",
		"shop.example.": "shop.example", "shop.example..:80": "shop.example", "shop.example:": "shop.example",
		"shop.example:x:]": "shop.example", "shop.example:443, Shop.example": "shop.example",
		"www.shop.example": "www.shop.example", "192.0.2.1:80": "192.0.2.1",
		"[2001:DB8::1]": "[2001:db8::1]", "[2001:db8::2]:80": "[2001:db8::2]", "": "", ":80": "",
	} {
		if got, ok := Host(header); got != want || !ok {
			t.Errorf("%q: got %q and %t, want %q", header, got, ok, want)
		}
	}
}

func TestListOfDifferentHostsIsNoHost(t *testing.T) {
	for _, header := range []string{"forged.example, shop.example", "shop.example:1,forged", "shop.example:1,"} {
		if got, ok := Host(header); ok {
			t.Errorf("%q: got %q", header, got)
		}
	}
}
