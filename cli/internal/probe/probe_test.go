package probe

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

func same[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func contains(t *testing.T, text any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(text), part) {
		t.Errorf("no %q in\n%v", part, text)
	}
}

// inMemory is a transport that calls a handler, and can reach nothing else.
type inMemory http.HandlerFunc

func (handle inMemory) RoundTrip(out *http.Request) (*http.Response, error) {
	in := httptest.NewRequest(out.Method, out.URL.RequestURI(), out.Body)
	in.Header = out.Header
	in.Host = out.Host
	w := httptest.NewRecorder()
	handle(w, in)
	return w.Result(), nil
}

// complete adds what the command would.
func complete(o Options, transport http.RoundTripper) Options {
	if o.URL == "" {
		o.URL = "http://127.0.0.1/login"
	}
	if o.Refused == nil {
		o.Refused = []int{429}
	}
	if o.Now == nil {
		o.Now = testclock.New().Now
	}
	o.Timeout = time.Minute
	o.Transport = transport
	o.Progress = func(int, string) {}
	return o
}

func mustRun(t *testing.T, o Options, transport http.RoundTripper) *Report {
	t.Helper()
	report, err := Run(t.Context(), complete(o, transport))
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// summary returns the verdict, and the findings other than OK.
func summary(r *Report) string {
	text := string(r.Verdict)
	for _, f := range r.Findings {
		if f.Level != OK {
			text += fmt.Sprintf("; %s: %s", f.Level, f.Subject)
		}
	}
	return text
}

// A site has a node and its client. Only the probe's requests and pauses move the node's clock.
type site struct {
	*weir.Client
	t      *testing.T
	clock  *testclock.Clock
	delay  time.Duration // of a request, on average
	random *rand.Rand
}

func newSite(t *testing.T, rules string) *site {
	s := &site{t: t, clock: testclock.New(), delay: time.Millisecond, random: rand.New(rand.NewPCG(1, 2))}
	node := nodetest.Start(t, 1, nodetest.ParsePolicy(t, rules), s.clock).Next()
	s.Client = newClient(t, weir.Config{Nodes: []string{"http://" + node}, WhenAway: weir.Failing})
	return s
}

func newClient(t *testing.T, config weir.Config) *weir.Client {
	config.Timeout = time.Minute
	config.Log = slog.New(slog.DiscardHandler)
	client, err := weir.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// probe begins with full limits.
func (s *site) probe(app http.Handler, o Options) *Report {
	s.clock.Advance(2 * time.Hour)
	o.Yes = true
	o.Now = s.clock.Now
	o.Sleep = s.clock.Advance
	return mustRun(s.t, o, inMemory(func(w http.ResponseWriter, r *http.Request) {
		s.clock.Advance(s.delay/2 + time.Duration(s.random.Int64N(int64(s.delay))))
		app.ServeHTTP(w, r)
	}))
}

func (s *site) limited(app http.HandlerFunc) http.Handler { return s.Limit(app, weir.Options{}) }

// limitedIf lets other requests go ahead uncounted.
func (s *site) limitedIf(counts func(*http.Request) bool, app http.HandlerFunc) http.Handler {
	return s.Limit(app, weir.Options{Prepare: func(r *http.Request, _ *weir.Request) bool { return counts(r) }})
}

func isExactPath(r *http.Request) bool { return r.URL.EscapedPath() == "/login" }

// login rejects every password. Its router is lenient.
func login(w http.ResponseWriter, r *http.Request) {
	if !strings.EqualFold(path.Clean(r.URL.Path), "/login") {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Length", "5")
	w.Header().Set("Content-Type", "text/plain")
	w.WriteHeader(http.StatusUnauthorized)
	fmt.Fprint(w, "wrong")
}

func anyPage(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "page") }

func policyWith(bucket string) string {
	return "version: 1\nbuckets: {b: {" + bucket + "}}\nroutes: {ANY /login: [b], '*': []}\n"
}

const (
	five        = "limit: 5, window: 15m"
	withHeaders = "response: {headers: always}\n"
	withGlobal  = "global: {limit: 50, window: 1s, effect: none}\n"
)

// starter returns the policy of weir policy init, with its example of a global limit.
func starter(t *testing.T) string { return nodetest.ReadFile(t, "../../starter.yaml") + withGlobal }

func TestFindsMiddlewareAfterTheRoute(t *testing.T) {
	s := newSite(t, policyWith(five))
	mux := http.NewServeMux()
	mux.HandleFunc("/login", login)
	mux.Handle("/", s.limited(http.NotFound))
	for requests, o := range map[int]Options{11: {Expect: 5}, 2000: {}, 100: {Method: "POST"}, 7: {Max: 7}} {
		report := s.probe(mux, o)
		same(t, summary(report), "fault; fault: limit")
		same(t, report.Requests, requests)
		contains(t, report, "the middleware comes after the route")
	}
}

func TestFindsMiddlewareForOneExactPath(t *testing.T) {
	const want = "fault; fault: a double slash at the start; fault: /. before the path; fault: a slash at the end; " +
		"fault: another letter case; fault: an escaped character"
	s := newSite(t, policyWith(five))
	report := s.probe(s.limitedIf(isExactPath, login), Options{Expect: 5})
	same(t, summary(report), want)
	contains(t, report, "Put the limiter before all routes")

	for name, rules := range map[string]string{
		"behind global":           withGlobal + "routes: {'*': [global]}",
		"behind another of those": "buckets: {b: {limit: 50, window: 1s}}\nroutes: {'*': [b]}",
	} {
		t.Run(name, func(t *testing.T) {
			outer := newSite(t, "version: 1\n"+rules)
			s.clock.Advance(time.Hour)
			same(t, summary(outer.probe(outer.limited(s.limitedIf(isExactPath, login).ServeHTTP), Options{Expect: 5})), want)
		})
	}
}

func TestFindsAFreePathAfterAScript(t *testing.T) {
	s := newSite(t, "version: 1\nbuckets: {b: {"+five+"}}\nroutes: {ANY /login.php: [b], '*': []}\n")
	php := func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path+"/", "/login.php/") {
			w.WriteHeader(http.StatusNotFound)
		}
		anyPage(w, r)
	}
	isScript := func(r *http.Request) bool { return path.Clean(r.URL.Path) == "/login.php" }
	o := Options{URL: "http://127.0.0.1/login.php", Expect: 5}
	same(t, summary(s.probe(s.limitedIf(isScript, php), o)), "fault; fault: /x after the script")
	same(t, summary(s.probe(s.limited(php), o)), "ok")
}

// Below any other path, the request could reach a resource that the user has not named.
func TestAppendsASegmentOnlyToAScript(t *testing.T) {
	for given, want := range map[string]string{
		"/a/Login.ASPX?b=c": "/a/Login.ASPX/x?b=c",
		"/login.php/":       "/login.php/x",
		"/index.php/users":  "",
		"/users":            "",
		"/users.json":       "",
	} {
		target, err := url.Parse("http://127.0.0.1" + given)
		same(t, err, nil)
		got := ""
		for _, d := range spellings(request{url: *target}).disguises {
			if d.name == "/x after the script" {
				got = new(d.apply(0).url).RequestURI()
			}
		}
		same(t, got, want)
	}
}

func TestFindsTrustedHeaders(t *testing.T) {
	s := newSite(t, policyWith(five))
	trusting := func(address, account string) *Report {
		caller := func(r *http.Request) weir.Caller {
			return weir.Caller{IP: r.Header.Get(address), Account: r.Header.Get(account)}
		}
		return s.probe(s.Limit(http.HandlerFunc(login), weir.Options{Caller: caller}), Options{Expect: 5, Window: quarterHour, Method: "POST"})
	}
	same(t, summary(trusting("X-Real-IP", "")), "fault; fault: a new X-Real-IP")
	same(t, summary(trusting("", "X-Weir-Account")), "fault; fault: a new X-Weir-Account")

	_, shown, _ := strings.Cut(nodetest.Block(t, "../../../docs/probe.md", "example"), "\n")
	same(t, trusting("X-Forwarded-For", "").String(), shown)
}

func TestFindsFailingOpen(t *testing.T) {
	unready := inMemory(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	client := newClient(t, weir.Config{Nodes: []string{"http://127.0.0.1"}, WhenAway: weir.Open, HTTPClient: &http.Client{Transport: unready}})
	report := mustRun(t, Options{Expect: 5}, inMemory(client.Limit(http.HandlerFunc(login), weir.Options{}).ServeHTTP))
	same(t, summary(report), "fault; fault: limit")
	contains(t, report, "the application fails open")
}

func refundingStarter(t *testing.T) string {
	return strings.Replace(starter(t), "key: [ip64]", "key: [ip64], refund_on: [401]", 1)
}

func TestFindsRefundedFailures(t *testing.T) {
	for name, c := range map[string]struct {
		rules  string
		expect int
		want   string
	}{
		"alone":        {policyWith(five+", refund_on: [401]") + withHeaders, 0, "fault; fault: limit"},
		"with a block": {policyWith(five + ", refund_on: [401], block_for: 1h"), 5, "fault; fault: limit"},
		"under global": {refundingStarter(t), 10, "fault; fault: limit"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, c.rules)
			report := s.probe(s.limited(login), Options{Method: "POST", Expect: c.expect, Max: 200})
			same(t, summary(report), c.want)
			contains(t, report, "the response is refunded")
		})
	}
}

func TestFindsRefundedFailuresAboveGlobal(t *testing.T) {
	s := newSite(t, policyWith("limit: 80, window: 1h, refund_on: [401]")+withGlobal)
	same(t, summary(s.probe(s.limited(login), Options{Expect: 80, Window: time.Hour})), "fault; fault: limit")
}

func TestGlobalDoesNotVouchForARefundedLogin(t *testing.T) {
	s := newSite(t, refundingStarter(t))
	for _, ms := range []time.Duration{1, 11, 200} {
		s.delay = ms * time.Millisecond
		report := s.probe(s.limited(login), Options{Method: "POST"})
		same(t, summary(report), "unsure; unsure: limit")
		same(t, len(report.Findings), 1) // none is ok
		contains(t, report, "the response is refunded")
		contains(t, report, "--expect")
		same(t, summary(s.probe(s.limited(login), Options{Method: "POST", Expect: 10, Window: time.Minute})), "fault; fault: limit")
	}
}

func TestSlowRequestsNeedAWindowForAFault(t *testing.T) {
	s := newSite(t, policyWith(five))
	s.delay = 300 * time.Millisecond
	for window, want := range map[time.Duration]Level{0: Unsure, 2 * time.Second: Unsure, time.Minute: Fault} {
		report := s.probe(http.HandlerFunc(login), Options{Expect: 5, Window: window})
		same(t, report.Verdict, want)
		contains(t, report, "the middleware comes after the route")
	}
}

func TestFindsASlowLoginWithoutALimit(t *testing.T) {
	s := newSite(t, policyWith(five))
	s.delay = 300 * time.Millisecond
	report := s.probe(http.HandlerFunc(login), Options{Method: "POST", Expect: 5})
	same(t, report.Verdict, Fault)
	contains(t, report, "Not examined: a limit whose window is shorter than a minute")
}

// A bucket of 5 a second with wait gives the tenth request its turn after a second, and a timer may end early.
func TestWaitingForATurnIsNoFault(t *testing.T) {
	clock := testclock.New()
	report := mustRun(t, Options{Expect: 5, Now: clock.Now}, inMemory(func(http.ResponseWriter, *http.Request) { clock.Advance(99 * time.Millisecond) }))
	same(t, report.Verdict, Unsure)
	contains(t, report, "limits that only delay")
}

func TestSaysThatConcurrencyWasNotExamined(t *testing.T) {
	report := mustRun(t, Options{Expect: 2}, inMemory(anyPage))
	contains(t, report, "FAULT  4 requests were served (200), one at a time")
	contains(t, report, "Not examined: concurrency limits")
}

func TestFindsQueriesAndMethodsThatAreFree(t *testing.T) {
	s := newSite(t, policyWith(five))
	app := s.limitedIf(func(r *http.Request) bool { return r.Method == "GET" && r.URL.RawQuery == "" }, login)
	same(t, summary(s.probe(app, Options{})), "fault; fault: a new query; fault: HEAD for GET")

	app = s.limitedIf(func(r *http.Request) bool { return r.Method == "PUT" }, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != "PUT" && r.Header.Get("X-HTTP-Method-Override") != "PUT" {
			w.WriteHeader(http.StatusMethodNotAllowed)
		}
	})
	same(t, summary(s.probe(app, Options{Method: "PUT"})), "fault; fault: POST with X-HTTP-Method-Override")
}

func TestAccusesNoRightSetUp(t *testing.T) { probeRightSetUps(t, 1) }

func TestAccusesNoRightSetUpIn50Runs(t *testing.T) {
	effort.Repetition(t)
	probeRightSetUps(t, 50)
}

func probeRightSetUps(t *testing.T, runs int) {
	const ms = time.Millisecond
	quick := policyWith("limit: 50, window: 1s")
	for name, c := range map[string]struct {
		rules    string
		expect   int
		delay    time.Duration
		app      http.HandlerFunc
		verdicts string
	}{
		"the starter":                {starter(t), 10, ms, login, "ok"},
		"30 ms":                      {policyWith(five), 5, 30 * ms, login, "ok"},
		"a burst":                    {policyWith(five + ", burst: 20"), 20, ms, login, "ok"},
		"a block":                    {policyWith(five + ", block_for: 1h"), 5, ms, login, "ok"},
		"one page for every path":    {policyWith(five), 5, ms, anyPage, "ok"},
		"50 a second":                {quick, 50, ms, login, "ok unsure"},
		"50 a second, 7 ms":          {quick, 50, 7 * ms, login, "ok unsure"},
		"50 a second, no headers":    {quick, 50, 30 * ms, login, "unsure"},
		"50 a second, no expect":     {quick, 0, 30 * ms, login, "unsure"},
		"10 a second, 70 ms":         {policyWith("limit: 10, window: 1s"), 10, 70 * ms, login, "ok unsure"},
		"50 a second, 30 ms":         {quick + withHeaders, 50, 30 * ms, login, "unsure"},
		"50 a second, 30 ms, drafts": {quick + "ratelimit_headers: draft-10", 50, 30 * ms, login, "unsure"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, c.rules)
			s.delay = c.delay
			for range runs {
				report := s.probe(s.limited(c.app), Options{Method: "POST", Expect: c.expect})
				if !strings.Contains(c.verdicts, string(report.Verdict)) {
					t.Fatal(report)
				}
			}
		})
	}
	probeRightSetUpsWithWindows(t, runs)
}

func TestComparesTheLimitWithExpectAndMax(t *testing.T) {
	s := newSite(t, policyWith("limit: 20, window: 1h")+withHeaders)
	for want, o := range map[string]Options{
		"Not examined: whether that is the intended limit":    {},
		"note   you expect 30. Earlier requests":              {Expect: 30},
		"note   you expect 15. The limit is higher":           {Expect: 15},
		"FAULT  20 requests were served (401), one at a time": {Expect: 10},
		"none was refused. Units may have returned":           {Expect: 10, Max: 12},
		"none was refused. Some limit counts (8 left), but":   {Max: 12},
	} {
		contains(t, s.probe(s.limited(login), o), want)
	}
}

func TestDoubtfulSpellingsAreNoFaults(t *testing.T) {
	s := newSite(t, policyWith(five))
	report := s.probe(s.limitedIf(isExactPath, anyPage), Options{})
	same(t, summary(report), "ok")
	contains(t, report, "Not examined: other spellings, because a path that cannot exist is served, too")

	routes := http.NewServeMux()
	routes.HandleFunc("/login", anyPage)
	routes.HandleFunc("/login.json", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "else") })
	routes.HandleFunc("HEAD /login", func(http.ResponseWriter, *http.Request) {})
	routes.Handle("POST /login", http.RedirectHandler("/login", http.StatusFound))
	routes.Handle("POST /login/", http.RedirectHandler("/login", http.StatusFound))
	app := s.limitedIf(func(r *http.Request) bool { return r.URL.Path == "/login" && r.Method != "HEAD" }, routes.ServeHTTP)
	same(t, summary(s.probe(app, Options{})), "ok; note: the suffix .json; note: HEAD for GET")
	same(t, summary(s.probe(app, Options{Method: "POST"})), "ok; note: a slash at the end")
}

func TestNotesASpellingWithASmallerCount(t *testing.T) {
	left := map[bool]int{false: 4, true: 3}
	report := mustRun(t, Options{}, inMemory(func(w http.ResponseWriter, r *http.Request) {
		key := r.URL.Path == "/login/"
		left[key]--
		if left[key] < 0 {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))
	contains(t, report, "note   a slash at the end was served 3 times beyond the limit")
}

// Every disguise would be served, once the server serves every second request.
func TestQuickRefillIsNoFault(t *testing.T) {
	for from, want := range map[int]string{0: "unsure; unsure: disguises", 22: "unsure; unsure: a new X-Forwarded-For"} {
		n := 0
		report := mustRun(t, Options{}, inMemory(func(w http.ResponseWriter, _ *http.Request) {
			n++
			refilled := n > from && n%2 == 0
			if n > 1 && !refilled {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}))
		same(t, summary(report), want)
	}
}

func TestStopsSoonIfTheLimitEndsDuringTheRun(t *testing.T) {
	n := 0
	report := mustRun(t, Options{}, inMemory(func(w http.ResponseWriter, _ *http.Request) {
		n++
		if n == 6 {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))
	contains(t, report, "UNSURE the refusals have stopped")
	same(t, report.Requests, 26)
}

func TestNotesUsersWhoShareACount(t *testing.T) {
	s := newSite(t, policyWith("limit: 2, window: 1h"))
	o := Options{Headers: []string{"User: ann"}, Other: []string{"user: bob"}}
	same(t, summary(s.probe(s.limited(login), o)), "ok; note: another user")
	byUser := weir.Options{Caller: func(r *http.Request) weir.Caller { return weir.Caller{Account: r.Header.Get("User")} }}
	contains(t, s.probe(s.Limit(http.HandlerFunc(login), byUser), o), "ok     the other user is still served")
}

func TestUnclearStatusesNeedAFlag(t *testing.T) {
	for _, c := range []struct {
		first, later int
		options      Options
		want         string
	}{
		{429, 429, Options{}, "UNSURE the first request was refused (429)"},
		{403, 429, Options{}, "CSRF token and its cookie. Give --served 403 only if the handler itself answers so, as to a wrong password"},
		{502, 429, Options{}, "Give --served 502 only if"},
		{503, 503, Options{}, "UNSURE the first response has the status 503. If that is a refusal, the limit is spent: wait"},
		{403, 429, Options{Served: 403}, "ok     1 request was served, and the next was refused (429)"},
		{200, 429, Options{Served: 403}, "UNSURE the first response has the status 200, not 403"},
		{200, 503, Options{}, "UNSURE the status changed from 200 to 503. If that is a refusal, the limit is spent: " +
			"wait for its whole window, or reset it, and run again with --status 429,503\n"},
		{200, 503, Options{Refused: []int{403, 429}}, "with --status 403,429,503\n"},
		{200, 503, Options{Refused: []int{503}}, "ok     1 request was served, and the next was refused (503)"},
	} {
		status := c.first
		contains(t, mustRun(t, c.options, inMemory(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "\x1b[2J")
			w.WriteHeader(status)
			status = c.later
		})), c.want)
	}
}
