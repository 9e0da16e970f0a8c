package gateways

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

const sitePolicy = `version: 1
strip_prefixes: []
buckets:
  logins: {limit: 2, window: 365d}
  pages: {limit: 1000, window: 365d}
routes: {ANY /api/login: [logins], "*": [pages]}
response: {headers: always}
`

// siteRequests are what each visitor sends. None is a login.
var siteRequests = []string{
	"GET /", "GET /api/page?a=%32&b", "GET /api/page?a=%32&b", "POST /api/page", "GET /api/a%2Fb//c", "GET /index.php/login",
	"GET /api/401", "GET /api/403", "GET /api/404", "GET /api/502", "GET /public", "GET /private/x", "HEAD /index.html",
}

// siteVisitor is a client at an address of its own.
type siteVisitor struct{ host, password string }

var (
	siteStranger = siteVisitor{"127.0.0.21", "guess"}
	siteMember   = siteVisitor{"127.0.0.22", "secret"}
	siteOffice   = siteVisitor{"127.0.0.23", ""}
)

// Each site runs without and with weir, which fails open. Visitors within their limits must see no difference.
func TestAddingWeirLeavesSitesAsTheyWere(t *testing.T) {
	t.Parallel()
	for _, s := range existingSites {
		kind, isInstalled := proxyKinds()[s.proxy]
		if !isInstalled {
			continue
		}
		t.Run(s.proxy+"/"+s.name, func(t *testing.T) {
			t.Parallel()
			needs(t, kind.program, "openssl")
			repeatsNginx(t, s.proxy)
			loopback := nodetest.NewLoopback(t)
			node := nodetest.Run(t, nil, loopback.Flags(1, "--policy", tempFile(t, "limits.yaml", sitePolicy), "--forward-auth")...)
			node.AwaitReady()
			before, after := startSite(t, s, kind, loopback.Host(1))
			compare := func(v siteVisitor, request string) {
				t.Helper()
				same(t, fmt.Sprint(v, request), v.see(t, after, request), v.see(t, before, request))
			}

			same(t, "a stranger without weir", siteStranger.see(t, before, "GET /api/")[:3], s.stranger)
			for _, v := range []siteVisitor{siteStranger, siteMember, siteOffice} {
				for _, request := range siteRequests {
					compare(v, request)
				}
				same(t, fmt.Sprint(v, "pages left"), v.pagesLeft(t, loopback.At(1, 8080)), fmt.Sprint(1000-len(siteRequests)-1))
			}

			countLogins := func(v siteVisitor, status string) {
				statuses := map[string]int{}
				for range 20 {
					statuses[v.see(t, after, "GET /api/login")[:3]]++
				}
				same(t, fmt.Sprint(v, "logins"), fmt.Sprint(statuses), fmt.Sprint(map[string]int{status: 2, "429": 18}))
			}
			countLogins(siteStranger, s.stranger) // first, as below: a cache keeps the first visitor's page
			countLogins(siteMember, "200")
			refusal := siteMember.see(t, after, "GET /api/login")
			if !strings.Contains(refusal, "Cache-Control:[no-store]") || !strings.Contains(refusal, "RATE_LIMITED") {
				t.Errorf("the refusal: %s", refusal)
			}

			node.Cmd.Process.Kill()
			node.Wait()
			compare(siteStranger, "GET /api/login")
			compare(siteMember, "GET /api/login")
		})
	}
}

// The manual gives weir a server of its own. In the site's server, its lines must at least keep the login.
func TestLinesOfNginxOpenNoProtectedServer(t *testing.T) {
	t.Parallel()
	needs(t, "nginx")
	for name, login := range map[string]string{"auth_request": nginxSSO, "satisfy any": nginxOffice} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lines := sitePlaces(t).Replace(login)
			p := startProxied(t, proxyKinds()["nginx"], [][2]string{{"auth_basic off; auth_request off; allow all;", lines}}, 1)
			same(t, "a stranger", fmt.Sprint(p.count(3, http.StatusUnauthorized, 20, orders)), "3")
			same(t, "a member", fmt.Sprint(p.count(9, http.StatusOK, 20, orders, "Authorization", "Basic YW5uOnNlY3JldA==")), "5")
		})
	}
}

// A host in the request line chooses the server, so a visitor must not be able to show the site another one.
func TestSiteOfNginxSeesTheHostThatChoseIt(t *testing.T) {
	t.Parallel()
	check := [2]string{"default_server;", "default_server; if ($host != example.com) { return 421; }"}
	status, _ := startProxied(t, proxyKinds()["nginx"], [][2]string{check}, 1).begin("GET http://example.com/", "")
	same(t, "status", fmt.Sprint(status), "200")
}

// weir never gets cookies, so its bound on headers must not apply to them. Envoy has only one bound.
func TestProxiesCountRequestsWithLargeCookies(t *testing.T) {
	t.Parallel()
	cookies := slices.Repeat([]string{"Cookie", "a=" + strings.Repeat("x", 7000)}, 3)
	kinds := proxyKinds()
	delete(kinds, "envoy")
	for name, kind := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			repeatsNginx(t, name)
			same(t, "allowed", fmt.Sprint(startProxied(t, kind, kind.open, 1).count(7, http.StatusOK, 20, orders, cookies...)), "5")
		})
	}
}

// startSite returns the URLs of a site without and with weir.
func startSite(t *testing.T, s existingSite, kind proxyKind, node string) (before, after string) {
	places := sitePlaces(t)
	return startSiteAt(t, s, kind, places, ""), startSiteAt(t, s, kind, places, node)
}

// startSiteAt returns the URL of a site that asks the node at a host through forward auth, unless that is empty.
func startSiteAt(t *testing.T, s existingSite, kind proxyKind, places *strings.Replacer, node string) string {
	hasWeir := node != ""
	p := &proxied{t: t, net: nodetest.NewLoopback(t), own: s.files(t, hasWeir)}
	p.proxy = p.net.At(2, 8000)
	for name, text := range p.own {
		p.own[name] = places.Replace(text)
	}
	edits := slices.Concat(kind.bind(p.host(2)), [][2]string{{kind.address("127.0.0.1", 8080), kind.address(cmp.Or(node, p.host(1)), 8080)}})
	if hasWeir {
		edits = slices.Concat(edits, kind.patient, kind.open)
	}
	p.startProxy(kind.files, kind.command, edits)
	if s.proxy == "nginx" {
		return "https://" + p.proxy
	}
	if hasWeir { // the proxy may load its routes and check the node after it has begun to listen
		eventually(t, "the proxy asks weir", func() bool { return p.count(1, http.StatusTooManyRequests, 19, "/api/login") == 1 })
	}
	eventually(t, "the proxy has its routes", func() bool { return p.count(1, http.StatusNotFound, 19, "/api/") == 0 })
	return "http://" + p.proxy
}

// sitePlaces starts a site's application, and writes its files. The replacer inserts their places into a configuration.
func sitePlaces(t *testing.T) *strings.Replacer { return sitePlacesOf(t, siteApplication) }

func sitePlacesOf(t *testing.T, application http.HandlerFunc) *strings.Replacer {
	dir := t.TempDir()
	shell(t, dir, `mkdir public; echo index >index.html; echo sorry >error.html; echo 'ann:{PLAIN}secret' >users
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=example.com -keyout key -out cert 2>&1`)
	app := httptest.NewServer(application)
	t.Cleanup(app.Close)
	_, port, _ := net.SplitHostPort(app.Listener.Addr().String())
	return strings.NewReplacer("DIR", dir, "APP", "127.0.0.1:"+port, "PORT", port)
}

// siteApplication checks passwords at /sso. Elsewhere it shows what it knows of the request, with the status that ends the path.
func siteApplication(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, "/sso") {
		if _, password, _ := r.BasicAuth(); password != siteMember.password {
			http.Error(w, "sign in", http.StatusUnauthorized)
		}
		return
	}
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("X-Frame-Options", "SAMEORIGIN")
	w.Header().Set("Set-Cookie", "seen=1; Path=/")
	if status, err := strconv.Atoi(path.Base(r.URL.Path)); err == nil {
		w.WriteHeader(status)
	}
	r.Header.Del("X-Request-Id") // random
	r.Header.Del("X-Weir-Visitor")
	fmt.Fprintln(w, r.Method, r.Host, r.RequestURI, r.Header, string(body))
}

// varyingHeaders are weir's own headers, and those that depend on the time.
var varyingHeaders = regexp.MustCompile(`^(X-Ratelimit-.*|Date|Expires|X-Envoy-Upstream-Service-Time)$`)

// see returns the status, headers and body of the answer to a request, in which the visitor claims to be in the office.
func (v siteVisitor) see(t *testing.T, url, request string) string {
	t.Helper()
	method, target, _ := strings.Cut(request, " ")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url+target, strings.NewReader(map[string]string{"POST": "a form"}[method]))
	if err != nil {
		t.Fatal(err)
	}
	req.Host = "example.com:8000"
	req.SetBasicAuth("ann", v.password)
	req.Header.Set("X-Weir-Visitor", siteOffice.host)
	req.Header.Set("X-Forwarded-For", siteOffice.host)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(v.host)}}
	transport := http.Transport{DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return "no answer"
	}
	status, body := nodetest.ReadAnswer(resp, nil)
	maps.DeleteFunc(resp.Header, func(name string, _ []string) bool { return varyingHeaders.MatchString(name) })
	return fmt.Sprintln(status, resp.Header, body)
}

// pagesLeft spends one more of the visitor's pages at the node, and returns how many remain.
func (v siteVisitor) pagesLeft(t *testing.T, node string) string {
	resp, _ := (&proxied{t: t}).ask(v.host, node, "GET", "/v1/forward-auth/", "X-Forwarded-For", v.host)
	return resp.Header.Get("X-RateLimit-Remaining")
}
