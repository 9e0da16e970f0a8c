package httpfront

import "testing"

func TestForwardedHeaderNamesTheClient(t *testing.T) {
	n := start(t, setup{ForwardAuth: true, Rules: `version: 1
client_ip: {header: Forwarded, trusted_hops: 2}
buckets: {one: {limit: 1, window: 1h}}
routes: {GET /a: [one]}
`})
	for _, c := range []struct {
		want  int
		lines []string
	}{
		{200, []string{`for=192.0.2.1, for=10.0.0.1`}},
		{429, []string{`proto=https; For="192.0.2.1:4711";by=10.0.0.1`, `for=unknown`}},
		{429, []string{`for="192.0.2.\1:_port",for=_proxy`}},
		{429, []string{`192.0.2.1, 10.0.0.1`}},
		{200, []string{`for="[2001:db8::1]:443", for=10.0.0.1`}},
		{429, []string{`for=2001:db8::1, for=10.0.0.1`}},
		// The client chooses the start of the header, and the host.
		{429, []string{`for=203.0.113.1, for=192.0.2.1, for=10.0.0.1`}},
		{429, []string{`for=203.0.113.2, for=a;x="`, `for="192.0.2.1", for=10.0.0.1`}},
		{429, []string{`for=192.0.2.1;host="a\";for=203.0.113.3;\\", for=10.0.0.1;host=",for=203.0.113.4,"`}},
		{403, []string{`for=192.0.2.1;host=a;for=203.0.113.5, for=10.0.0.1`}},
		{403, []string{`for=203.0.113.6, proto=https, for=10.0.0.1`}},
		{403, []string{`for=unknown, for=10.0.0.1`}},
		{403, []string{`for=192.0.2.2`}},
		{403, nil},
	} {
		headers := []string{"X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/a"}
		for _, line := range c.lines {
			headers = append(headers, "Forwarded", line)
		}
		if got := n.SendAs("GET", n.API+"/v1/forward-auth", "", headers...).Status; got != c.want {
			t.Errorf("%q: HTTP %d, want %d", c.lines, got, c.want)
		}
	}
}
