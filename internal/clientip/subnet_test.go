package clientip

import "testing"

func FuzzParseSubnet(f *testing.F) {
	known := map[string]string{
		"203.0.113.0/24": "203.0.113.0/24", " 203.0.113.7/24": "203.0.113.0/24", "2001:DB8:1:2::/48": "2001:db8:1::/48",
		"203.0.113.0/25": "", "203.0.113.7/32": "", "2001:db8::/24": "", "2001:db8::/64": "", "::ffff:203.0.113.0/48": "", "/24": "",
	}
	for text := range known {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got := ""
		if network, err := ParseSubnet(text); err == nil {
			got = network.String()
			if Subnet(network.Addr()) != network {
				t.Errorf("%q: %s is no subnet", text, network)
			}
		}
		if want, ok := known[text]; ok && got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	})
}
