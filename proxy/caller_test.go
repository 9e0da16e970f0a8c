package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/clients/go/weirtest"
)

func keyedBy(param string) string {
	return `{version: 1, buckets: {all: {limit: 1, window: 1h, key: [params.` + param + `]}}, routes: {"*": [all]}}`
}

var preflight = []string{"Origin: https://a.example", "Access-Control-Request-Method: PUT"}

func TestAddressIsCountedFromTheRight(t *testing.T) {
	t.Parallel()
	s := startSite(t, strict, serve(t, ok), func(c *Config) { c.TrustedHops = 2 })
	same(t, "first", s.status("GET /", "X-Forwarded-For: 192.0.2.1, 10.0.0.1"), 200)
	same(t, "forged", s.status("GET /", "X-Forwarded-For: 192.0.2.9, 192.0.2.1", "X-Forwarded-For: 10.0.0.2"), 200)
	same(t, "with a port", s.status("GET /", "X-Forwarded-For: 192.0.2.1:5, 10.0.0.1"), 429)
	same(t, "another", s.status("GET /", "X-Forwarded-For: 192.0.2.2, 10.0.0.1"), 200)
	same(t, "log", s.logged.String(), "")

	same(t, "too few", s.status("GET /", "X-Forwarded-For: 192.0.2.3"), 200)
	same(t, "none", s.status("GET /"), 200)
	same(t, "remaining of the connection", s.remaining(), 0)
	same(t, "warnings", strings.Count(s.logged.String(), "fewer addresses than --trusted-hops"), 1)
}

func TestProxyNamesAddressAccountAndPlan(t *testing.T) {
	t.Parallel()
	const policy = `{version: 1, buckets: {all: {limit: 1, window: 1h, flags: {PRO: 2}}}, routes: {"*": [all]}}`
	s := startSite(t, policy, serve(t, ok), behindProxy, withHeaders(t, "ip=x-real-ip", "account=X-User", " flags = X-Plan"))
	thrice := func(headers ...string) string {
		return fmt.Sprint(s.status("GET /", headers...), s.status("GET /", headers...), s.status("GET /", headers...))
	}
	same(t, "an address", thrice("X-Real-IP: 192.0.2.1"), "200 429 429")
	same(t, "another", thrice("X-Real-IP: 192.0.2.2"), "200 429 429")
	same(t, "an account", thrice("X-Real-IP: 192.0.2.1", "X-User: ann"), "200 429 429")
	same(t, "a plan", thrice("X-Real-IP: 192.0.2.1", "X-User: bob", "X-Plan: OLD, PRO"), "200 200 429")
	same(t, "two accounts", thrice("X-Real-IP: 192.0.2.1", "X-User: cy", "X_User: ann"), "400 400 400")
}

func TestNoSpellingOfAKeyHasAFreshLimit(t *testing.T) {
	t.Parallel()
	s := startSite(t, keyedBy("key"), serve(t, ok), withHeaders(t, "key=X-Key"))
	same(t, "first", s.status("GET /", "X-Key: Bearer KEY"), 200)
	for header, want := range map[string]int{
		"X-Key: bearer  KEY": 429, "x-key: Token\tKEY ": 429, "X-Key: KEY": 429, "X-Key: Bearer OTHER": 200,
		"X-Key: Bearer KEY junk": 400, "X-Key: Bearer KEY\xa0": 400, "X-Key: a\r\nX-Key: KEY": 400,
		"X-Key: b\r\nX_Key: KEY": 400, "X.Key: KEY": 400,
		"X-Key: Bearer KEY;1": 400, "X-Key: Bearer KEY,1": 400, `X-Key: Token token="KEY"`: 429,
	} {
		same(t, header, s.status("GET /", header), want)
	}
}

func TestRequestWithoutItsKeyCountsByAddress(t *testing.T) {
	t.Parallel()
	s := startSite(t, keyedBy("key"), serve(t, ok), behindProxy, withHeaders(t, "key=Authorization"))
	same(t, "a preflight", s.status("OPTIONS /", append(preflight, "X-Forwarded-For: 2001:db8::1")...), 200)
	same(t, "the same network", s.status("GET /", "X-Forwarded-For: 2001:db8::2"), 429)
	same(t, "another address", s.status("GET /", "X-Forwarded-For: 192.0.2.1"), 200)
	same(t, "a key that spells an address", s.status("GET /", "X-Forwarded-For: 192.0.2.1", "Authorization: 192.0.2.2/32"), 200)
	same(t, "that address", s.status("GET /", "X-Forwarded-For: 192.0.2.2"), 200)
}

func TestRequestWithoutAParamGets400(t *testing.T) {
	t.Parallel()
	s := startSite(t, keyedBy("org"), serve(t, echoHeaders), behindProxy, withHeaders(t, "params.org=X-Org"))
	same(t, "without", s.status("GET /"), 400)
	same(t, "OPTIONS", s.status("OPTIONS /"), 400)
	_, seen := s.open("GET /", "X-Org: acme", "Connection: X-Org").answer()
	same(t, "hidden from the application", seen, "map[X-Org:[acme]]")
	same(t, "again", s.status("GET /", "X-Org: acme"), 429)
	same(t, "outcomes", s.outcomes(), "invalid 2, refused 1, served 1")
}

// statusAt returns the status of a request with that Host.
func (s *site) statusAt(host string, headers ...string) int {
	s.t.Helper()
	return dial(s.t, s.address).send(strings.Replace(head("GET /", headers...), "example.com", host, 1)).status()
}

func TestNoSpellingOfAHostHasAFreshLimit(t *testing.T) {
	t.Parallel()
	for _, header := range []string{"host", "X-Forwarded-Host"} { // without a proxy in front, weir sets the second from the first
		s := startSite(t, keyedBy("site"), serve(t, ok), withHeaders(t, "params.site="+header))
		same(t, header, s.statusAt("shop.example"), 200)
		for host, want := range map[string]int{
			"SHOP.example": 429, "shop.example:81": 429, "shop.example.": 429, "shop.example:1,x": 400, "blog.example": 200,
		} {
			same(t, header+": "+host, s.statusAt(host, "X-Forwarded-Host: forged.example"), want)
		}
		same(t, header+" in the request line", s.status("GET http://shop.example/"), 429)
	}
}

func TestProxyInFrontNamesTheHost(t *testing.T) {
	t.Parallel()
	s := startSite(t, keyedBy("site"), serve(t, echoHeaders), behindProxy, withHeaders(t, "params.site=X-Forwarded-Host"))
	_, seen := s.open("GET /", "X-Forwarded-Host: Shop.Example:8443").answer()
	same(t, "what the application gets", seen, "map[X-Forwarded-Host:[Shop.Example:8443]]")
	for host, want := range map[string]int{
		"shop.example.": 429, "shop.example, shop.example": 429, "forged.example, shop.example": 400, "": 400, "blog.example": 200,
	} {
		same(t, host, s.status("GET /", "X-Forwarded-Host: "+host), want)
	}
}

// An optional bucket would skip a request whose host counted as missing.
func TestListOfHostsDoesNotPassAnOptionalBucket(t *testing.T) {
	t.Parallel()
	policy := strings.Replace(keyedBy("site"), "limit: 1", "optional: true, limit: 1", 1)
	s := startSite(t, policy, serve(t, ok), withHeaders(t, "params.site=Host"))
	same(t, "status", s.statusAt("shop.example:1,x"), 400)
}

func TestOtherParamsKeepTheirSpelling(t *testing.T) {
	t.Parallel()
	s := startSite(t, keyedBy("org"), serve(t, ok), withHeaders(t, "params.org=X-Org"))
	for _, org := range []string{"acme", "ACME", "acme:1", "acme.", "acme, inc"} {
		same(t, org, s.status("GET /", "X-Org: "+org), 200)
	}
}

func TestWarnsOfHopsThatGiveAllVisitorsOneCount(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		hops         int
		pairs        []string
		header, want string
	}{
		{0, nil, "Accept: */*", ""},
		{0, nil, "X-Forwarded-For: 192.0.2.1", "give --trusted-hops 1"},
		{1, nil, "X-Forwarded-For: 192.0.2.1", ""},
		{2, nil, "X-Forwarded-For: 192.0.2.1", "let your proxy send the header"},
		{1, []string{"ip=CF-Connecting-IP"}, "CF-Connecting-IP: 192.0.2.1", ""},
		{2, []string{"ip=CF-Connecting-IP"}, "CF-Connecting-IP: 192.0.2.1", "give --trusted-hops 1 for a header with one address"},
		{2, []string{"ip=CF-Connecting-IP"}, "Accept: */*", "let your proxy send the header"},
	} {
		s := startSite(t, generous, serve(t, ok), func(config *Config) { config.TrustedHops = c.hops }, withHeaders(t, c.pairs...))
		s.tally(3, head("GET /", c.header))
		same(t, fmt.Sprint(c), s.remedies(), c.want)
	}
	for address, want := range map[string]bool{"10.0.0.1": true, "fd00::1": true, "::1": true, "192.0.2.1": false, "": false} {
		same(t, address, isNearby(address), want)
	}
}

func TestClientAddsNoWarningOfAProxy(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "limits.yaml")
	must(t, os.WriteFile(file, []byte(generous), 0o600))
	node := weirtest.Start(t, file)
	s := startSite(t, generous, serve(t, ok), func(c *Config) {
		limits, err := weir.New(weir.Config{Nodes: []string{node.URL}, WhenAway: weir.Failing, Timeout: time.Minute, Log: c.Log})
		must(t, err)
		t.Cleanup(func() { limits.Close() })
		c.Limits = limits
	})
	same(t, "status", s.status("GET /", "X-Forwarded-For: 192.0.2.1"), 200)
	same(t, "remedies", s.remedies(), "give --trusted-hops 1")
}

func TestPeersOfAUnixSocketCountAsLoopback(t *testing.T) {
	t.Parallel()
	l := listenUnix(t)
	s := startSiteAt(t, l, strict, serve(t, ok), behindProxy)
	for _, header := range []string{"X-Forwarded-For: 192.0.2.1", "Accept: */*"} {
		c, err := net.Dial("unix", s.address)
		must(t, err)
		defer c.Close()
		io.WriteString(c, head("GET /", header))
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		must(t, err)
		same(t, header, fmt.Sprint(resp.StatusCode, resp.Header["X-Ratelimit-Remaining"]), "200 [1]")
	}
	same(t, "remaining", s.remaining(), 1)
}

func TestOnlyCommasSeparatePlansButSpacesSeparateScopes(t *testing.T) {
	t.Parallel()
	const policy = `{version: 1, buckets: {all: {limit: 1, window: 1h, flags: {Admins: 2}}}, routes: {"*": [all]},
  response: {headers: always}}`
	const remedy = "let your proxy send only plans, or for OAuth use --header scopes"
	for _, c := range []struct{ fields, list, limit, remedy string }{
		{"flags", "Printer Admins", "1", remedy},
		{"flags", "Printer\tAdmins", "1", remedy},
		{"flags", "Printer Admins, Admins", "2", remedy},
		{"flags", "Printer ,, Admins", "2", ""},
		{"flags", strings.Repeat("x", 8180) + ",Admins Junior", "1", "let your proxy send only plans"},
		{"scopes", "read Admins", "2", ""},
		{"scopes", "read,Admins", "2", ""},
		{"scopes", "read", "1", ""},
		{"flags scopes", "read Admins", "2", remedy},
		{"flags", `["Printer", "Admins"]`, "2", ""},
		{"flags", "WyJBZG1pbnMiXQ==", "2", ""}, // ["Admins"]
		{"flags", `["Printer,Admins,Junior"]`, "1", ""},
		{"flags", `["Admins",` + strings.Repeat(`"a group",`, 1000) + `"x"]`, "2", remedy},
		{"flags", `["` + strings.Repeat("x,Admins,", 1000) + `"]`, "1", "let your proxy send only plans"},
		{"scopes", `["read","Admins"]`, "2", ""},
		{"scopes", "WyJBZG1pbnMiXQ==", "2", ""},
		{"scopes", `["Printer Admins Junior"]`, "1", ""},
	} {
		pairs := []string{"account=X-User"}
		for field := range strings.FieldsSeq(c.fields) {
			pairs = append(pairs, field+"=X-Groups")
		}
		s := startSite(t, policy, serve(t, ok), behindProxy, withHeaders(t, pairs...))
		resp, _ := s.open("GET /", "X-Forwarded-For: 192.0.2.1", "X-User: ann", "X-Groups: "+c.list).answer()
		name := fmt.Sprintf("%s=%.30s", c.fields, c.list)
		same(t, name, resp.Header.Get("X-Ratelimit-Limit"), c.limit)
		same(t, name+", the warning", s.remedies(), c.remedy)
	}
}

func TestLongListOfPlansLosesOnlyWholeNames(t *testing.T) {
	t.Parallel()
	const policy = `{version: 1, buckets: {all: {limit: 1, window: 1h, flags: {Pro: 2}}}, routes: {"*": [all]}, response: {headers: always}}`
	groups := func(n int) string { return strings.Repeat("0f8fad5b-d9cb-469f-a165-70867728950e,", n) }
	upTo := func(size int) string { return strings.Repeat("x", size-len(",Pro")) + "," }
	for _, c := range []struct {
		name, list, limit string
		warns             bool
	}{
		{"after 30 groups", groups(30) + "Pro", "2", false},
		{"at the end of 8 KB", upTo(8192) + "Pro", "2", false},
		{"before the cut", upTo(8192) + "Pro,Other", "2", true},
		{"the start of a name at 1 KB", upTo(1024) + "Pro_expired", "1", false},
		{"the start of a name at 8 KB", upTo(8192) + "Pro_expired", "1", true},
		{"one long name", "Pro" + strings.Repeat("x", 9000), "1", true},
		{"more names than a node accepts", "Pro" + strings.Repeat(",7", 2000), "2", true},
	} {
		s := startSite(t, policy, serve(t, ok), behindProxy, withHeaders(t, "account=X-User", "flags=X-Groups"))
		resp, _ := s.open("GET /", "X-Forwarded-For: 192.0.2.1", "X-User: ann", "X-Groups: "+c.list).answer()
		same(t, c.name, resp.Header.Get("X-Ratelimit-Limit"), c.limit)
		same(t, c.name+", a warning", s.remedies() == "let your proxy send only plans", c.warns)
	}
}
