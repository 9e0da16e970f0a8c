package server

import (
	"net/http"
	"strings"
	"testing"
)

// A foreign page can make a browser call the admin listener, directly or by a host name
// that points here.
func TestRefusesForeignPages(t *testing.T) {
	n := start(t, loopback{t}, 0)
	_, port, _ := strings.Cut(n.admin, ":")
	for _, path := range []string{"/v1/cluster", "/metrics"} {
		for _, tt := range []struct {
			what    string
			headers []string
			want    int
		}{
			{"the address", nil, 200},
			{"the address without port", []string{"Host", "127.0.0.1"}, 200},
			{"a tunnel to another port", []string{"Host", "127.0.0.1:1"}, 200},
			{"a tunnel (localhost)", []string{"Host", "LocalHost:1"}, 200},
			{"a tunnel (IPv6)", []string{"Host", "[::1]:1"}, 200},
			{"a tunnel from another loopback address", []string{"Host", "127.0.0.2:1"}, 200},
			{"a tunnel, and its page", []string{"Host", "localhost:1", "Origin", "http://localhost:1"}, 200},
			{"a tunnel, and another page of that machine", []string{"Host", "localhost:1", "Origin", "http://localhost:2"}, 403},
			{"a tunnel, and an image in another page of that machine", []string{"Host", "localhost:1", "Sec-Fetch-Site", "same-site"}, 403},
			{"a listed name", []string{"Host", "ADMIN.test:" + port}, 200},
			{"a rebound name", []string{"Host", "attacker.example:" + port}, 403},
			{"a name around ours", []string{"Host", "admin.test.attacker.example"}, 403},
			{"a name below localhost", []string{"Host", "attacker.localhost"}, 403},
			{"a name around localhost", []string{"Host", "localhost.attacker.example"}, 403},
			{"no name", []string{"Host", ":" + port}, 403},
			{"another address", []string{"Host", "192.0.2.1"}, 403},
			{"another address (IPv6)", []string{"Host", "[2001:db8::1]:" + port}, 403},
			{"its own page", []string{"Origin", "http://" + n.admin}, 200},
			{"a page from elsewhere", []string{"Origin", "https://attacker.example"}, 403},
			{"a page of another port", []string{"Origin", "http://127.0.0.1:1"}, 403},
			{"a page of no origin", []string{"Origin", "null"}, 403},
			{"two origins", []string{"Origin", "http://" + n.admin, "Origin", "https://attacker.example"}, 403},
			{"a rebound name and its page", []string{"Host", "attacker.example", "Origin", "http://attacker.example"}, 403},
		} {
			r := n.send("GET", n.admin+path, "", tt.headers...)
			same(t, path+" by "+tt.what, r.Status, tt.want)
			if tt.want == 403 {
				same(t, path, r.Header.Get("Content-Type"), "application/problem+json")
			}
		}
	}
	same(t, "the answer to a rebound name", n.send("GET", n.admin+"/metrics", "", "Host", "attacker.example:"+port).Body,
		`{"type":"about:blank","title":"Forbidden","status":403,"detail":"the admin port does not answer to the name \"attacker.example\"; use the node's address, or allow the name with --admin-host"}`)
	// Probes may use any host name.
	for _, path := range []string{"/healthz"} {
		same(t, path, n.send("GET", n.admin+path, "", "Host", "probe.example").Status, 200)
	}
	// Before a foreign page may post JSON, browsers ask the server. Other types they send at once.
	for _, tt := range []struct {
		contentType string
		want        bool
	}{
		{"application/json", true}, {"application/json; charset=utf-8", true}, {"Application/JSON", true},
		{"", false}, {"text/plain", false}, {"application/x-www-form-urlencoded", false}, {"multipart/form-data; boundary=x", false},
		{"text/plain; application/json", false}, {"application/json; text/plain", false},
	} {
		r, err := http.NewRequest("POST", "http://admin.test/v1/cluster", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", tt.contentType)
		p := n.server.browserProblem(new(Endpoint), r)
		if (p == nil) != tt.want || p != nil && p.Status != 415 {
			t.Errorf("Content-Type %q: %v", tt.contentType, p)
		}
	}
}
