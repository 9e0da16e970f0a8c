package probe

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/tests/kit/effort"
	"weir/tests/kit/testclock"
)

const quarterHour = 15 * time.Minute

// A fixedWindow stands for the limiters of other libraries. Each request takes 10 ms of virtual time.
type fixedWindow struct {
	limit  int
	window time.Duration
	age    time.Duration              // of the window, at the start of the run
	key    func(*http.Request) string // nil for a single count
	app    http.HandlerFunc           // nil for login
	before func(http.Handler) http.HandlerFunc
}

func (f fixedWindow) probe(t *testing.T, o Options) *Report {
	t.Helper()
	clock := testclock.New()
	start := clock.Now().Add(-f.age)
	if f.app == nil {
		f.app = login
	}
	counts := map[string]int{}
	site := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		age := clock.Now().Sub(start)
		key := fmt.Sprint(int(age/f.window), " ")
		if f.key != nil {
			key += f.key(r)
		}
		counts[key]++
		if counts[key] > f.limit {
			w.Header().Set("Retry-After", strconv.Itoa(int((f.window-age%f.window)/time.Second)))
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		f.app(w, r)
	})
	if f.before != nil {
		site = f.before(site)
	}
	o.Yes = true
	o.Now = clock.Now
	o.Sleep = clock.Advance
	return mustRun(t, o, inMemory(func(w http.ResponseWriter, r *http.Request) {
		site(w, r)
		clock.Advance(10 * time.Millisecond)
	}))
}

func byHeader(name string) func(*http.Request) string {
	return func(r *http.Request) string { return r.Header.Get(name) }
}

// authenticate rejects unknown credentials exactly as login rejects a password.
func authenticate(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		credential := r.Header.Get("Authorization") + r.Header.Get("X-API-Key")
		if credential != "" && credential != "valid" {
			login(w, r)
			return
		}
		next.ServeHTTP(w, r)
	}
}

func TestFindsACountForEachProcess(t *testing.T) {
	for _, limit := range []int{5, 100} {
		for seed := range uint64(50) {
			random := rand.New(rand.NewPCG(seed, 0))
			worker := func(*http.Request) string { return strconv.Itoa(random.IntN(2)) }
			report := fixedWindow{limit: limit, window: quarterHour, key: worker}.probe(t, Options{Expect: limit, Window: quarterHour})
			same(t, report.Verdict == OK, false)
			same(t, report.Findings[0].Level == OK, false)
			contains(t, report, "each process, machine or connection counts alone")
		}
	}
}

func TestComparesAllServedRequestsWithExpect(t *testing.T) {
	for _, c := range []struct {
		later  int // served after the first 8 and a refusal
		window time.Duration
		want   Level
	}{
		{3, quarterHour, OK},
		{4, quarterHour, Unsure},
		{8, quarterHour, Unsure},
		{9, quarterHour, Fault},
		{9, 0, OK},
		{9, 360 * time.Millisecond, OK}, // its first quarter ends before them
	} {
		clock := testclock.New()
		n := 0
		report := mustRun(t, Options{Expect: 8, Window: c.window, Now: clock.Now}, inMemory(func(w http.ResponseWriter, _ *http.Request) {
			clock.Advance(10 * time.Millisecond)
			n++
			if n == 9 || n > 9+c.later {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}))
		same(t, report.Verdict, c.want)
	}
}

func TestFindsAWindowThatIsTooShort(t *testing.T) {
	const misfit = "does not fit --window"
	o := Options{Expect: 5, Window: quarterHour}
	report := fixedWindow{limit: 5, window: 900 * time.Millisecond}.probe(t, o)
	same(t, report.Verdict, Unsure)
	contains(t, report, "in all, 10 undisguised requests were served")
	contains(t, report, "Retry-After: 0 "+misfit)

	report = fixedWindow{limit: 5, window: 15 * time.Second}.probe(t, o)
	same(t, summary(report), "ok; note: limit")
	contains(t, report, "Retry-After: 14 "+misfit)

	s := newSite(t, policyWith("limit: 5, window: 15s"))
	contains(t, s.probe(s.limited(login), o), "Retry-After: 3 "+misfit)
}

func TestFixedWindowThatEndsIsNoFault(t *testing.T) {
	effort.Long(t)
	for _, limit := range []int{1, 2, 5} {
		for requests := range time.Duration(130) { // before the window ends
			site := fixedWindow{limit: limit, window: quarterHour, age: quarterHour - requests*10*time.Millisecond}
			if report := site.probe(t, Options{Expect: limit, Window: quarterHour}); report.Verdict == Fault {
				t.Fatal(limit, int(requests), report)
			}
		}
	}
}

func TestTwiceTheLimitIsNeverOK(t *testing.T) {
	o := Options{Expect: 5, Window: quarterHour}
	same(t, summary(fixedWindow{limit: 10, window: quarterHour}.probe(t, o)), "unsure; unsure: limit")
	same(t, summary(fixedWindow{limit: 11, window: quarterHour}.probe(t, o)), "fault; fault: limit")
	s := newSite(t, policyWith("limit: 10, window: 15m"))
	same(t, summary(s.probe(s.limited(login), o)), "fault; fault: limit")
}

func probeRightSetUpsWithWindows(t *testing.T, runs int) {
	for rules, o := range map[string]Options{
		five:                     {Expect: 5, Window: quarterHour},
		five + ", burst: 20":     {Expect: 20, Window: quarterHour},
		five + ", block_for: 1h": {Expect: 5, Window: quarterHour},
		"limit: 100, window: 1m": {Expect: 100, Window: time.Minute},
		"limit: 2, window: 2s":   {Expect: 2, Window: 2 * time.Second},
	} {
		t.Run(rules, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, policyWith(rules))
			s.delay = 30 * time.Millisecond
			for range runs {
				report := s.probe(s.limited(login), o)
				same(t, report.Verdict, OK)
				same(t, strings.Contains(report.String(), "does not fit"), false)
			}
		})
	}
	t.Run("a login behind authentication", func(t *testing.T) {
		s := newSite(t, policyWith(five))
		for range runs {
			report := s.probe(authenticate(s.limited(login)), Options{Method: "POST", Expect: 5, Window: quarterHour})
			same(t, summary(report), "ok; note: a new Authorization; note: a new X-API-Key")
		}
	})
}

func TestFindsASpellingWithItsOwnSmallCount(t *testing.T) {
	isUpper := func(r *http.Request) string { return fmt.Sprint(r.URL.Path == "/LOGIN") }
	for limit, want := range map[int]string{1: "ok; note", 2: "fault; fault", 3: "fault; fault", 4: "fault; fault"} {
		for _, o := range []Options{{}, {Expect: limit, Window: quarterHour}} {
			same(t, summary(fixedWindow{limit: limit, window: quarterHour, key: isUpper}.probe(t, o)), want+": another letter case")
		}
	}
}

func TestFindsKeysThatAVisitorChooses(t *testing.T) {
	for _, name := range []string{"User-Agent", "Authorization", "X-API-Key"} {
		for _, app := range []http.HandlerFunc{login, anyPage} {
			site := fixedWindow{limit: 3, window: quarterHour, key: byHeader(name), app: app}
			same(t, summary(site.probe(t, Options{})), "fault; fault: a new "+name)

			want := "ok; note: a new " + name
			if name == "User-Agent" { // every browser's copy gives it
				want = "fault; fault: a new " + name
			}
			same(t, summary(site.probe(t, Options{Headers: []string{name + ": valid"}})), want)
		}
	}
}

func TestFindsAnUncheckedKeyWithAHigherLimit(t *testing.T) {
	counts := map[string]int{"": 495}
	report := mustRun(t, Options{}, inMemory(func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("X-API-Key")
		counts[key]++
		if counts[key] > 500 {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))
	same(t, summary(report), "fault; fault: a new X-API-Key")
}

func TestForgedCredentialsInDoubtAreNotes(t *testing.T) {
	rejecting := fixedWindow{limit: 5, window: quarterHour, before: authenticate}
	same(t, summary(rejecting.probe(t, Options{})), "ok; note: a new Authorization; note: a new X-API-Key")

	isAnonymous := func(r *http.Request) string { return fmt.Sprint(r.Header.Get("Authorization") != "") }
	byAddress := fixedWindow{limit: 8, window: quarterHour, key: isAnonymous, app: anyPage}
	same(t, summary(byAddress.probe(t, Options{Headers: []string{"Cookie: session=ann"}})), "ok; note: a new Authorization")
}

func TestNamesUvicornOnlyForLoopback(t *testing.T) {
	site := fixedWindow{limit: 5, window: quarterHour, key: byHeader("X-Forwarded-For")}
	for url, want := range map[string]string{
		"http://localhost/login":    "Some servers trust it from loopback: start uvicorn with --no-proxy-headers\n",
		"http://shop.invalid/login": "probe through that proxy\n",
	} {
		report := site.probe(t, Options{URL: url})
		same(t, summary(report), "fault; fault: a new X-Forwarded-For")
		contains(t, report, want)
	}
}

func TestExplainsRequestsServedWithNoneLeft(t *testing.T) {
	for most, want := range map[int]string{5: "raise --max", 20: "A header says that 0 are left, so the limiter probably only logs"} {
		left := 5
		report := mustRun(t, Options{Max: most}, inMemory(func(w http.ResponseWriter, _ *http.Request) {
			left = max(left-1, 0)
			w.Header().Set("X-RateLimit-Remaining", strconv.Itoa(left))
		}))
		same(t, report.Verdict, Unsure)
		contains(t, report, want)
	}
}

// dropping serves some requests, and then resets every connection.
type dropping struct{ left int }

func (d *dropping) RoundTrip(r *http.Request) (*http.Response, error) {
	if d.left == 0 {
		return nil, &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	}
	d.left--
	return inMemory(anyPage).RoundTrip(r)
}

func TestNamesTheRequestsBeforeADroppedConnection(t *testing.T) {
	contains(t, mustRun(t, Options{}, &dropping{5}), "UNSURE 5 requests were served, and then: the connection was dropped. If that is how the server refuses")
}

func TestRemediesFitAnyLimiter(t *testing.T) {
	texts := fmt.Sprint(
		mustRun(t, Options{Expect: 5}, inMemory(anyPage)),
		fixedWindow{limit: 0, window: quarterHour}.probe(t, Options{}),
		fixedWindow{limit: 4, window: quarterHour}.probe(t, Options{Expect: 5}),
		fixedWindow{limit: 6, window: quarterHour}.probe(t, Options{Expect: 5}),
	)
	for _, f := range familiesOf(request{method: "POST", header: http.Header{}}) {
		texts += f.remedy + f.unexamined
	}
	same(t, fmt.Sprint(regexp.MustCompile(`weir|refund_on|ANY|node`).FindAllString(texts, -1)), "[]")
}

func TestSharedCountOfInvalidTokensIsNoFault(t *testing.T) {
	for _, limit := range []int{1, 5} {
		for window := 2; window < 40; window++ { // in requests
			n := 0
			counts := map[int]int{}
			byAddress := func(next http.Handler) http.HandlerFunc {
				return func(w http.ResponseWriter, r *http.Request) {
					n++
					if r.Header.Get("Authorization") == "" {
						next.ServeHTTP(w, r)
						return
					}
					counts[n/window]++
					if counts[n/window] > limit {
						w.WriteHeader(http.StatusTooManyRequests)
						return
					}
					login(w, r)
				}
			}
			report := fixedWindow{limit: 5, window: quarterHour, before: byAddress}.probe(t, Options{Expect: 5, Window: quarterHour})
			if report.Verdict != OK {
				t.Error(limit, window, summary(report))
			}
		}
	}
}

func TestSpellingServedAfterTheWindowIsNeverUseless(t *testing.T) {
	isUpper := func(r *http.Request) string { return fmt.Sprint(r.URL.Path == "/LOGIN") }
	site := fixedWindow{limit: 3, window: 500 * time.Millisecond, key: isUpper}
	for _, o := range []Options{{Expect: 3}, {Expect: 3, Window: site.window}} {
		same(t, summary(site.probe(t, o)), "unsure; unsure: another letter case")
	}
}

// withKey lets another handler answer the requests that have an X-API-Key.
func withKey(other http.HandlerFunc) func(http.Handler) http.HandlerFunc {
	return func(next http.Handler) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-API-Key") != "" {
				other(w, r)
				return
			}
			next.ServeHTTP(w, r)
		}
	}
}

func TestCredentialThatIsNeverRefusedIsNotOK(t *testing.T) {
	for higherLimit, want := range map[int]string{50: "ok; note", 1000: "unsure; unsure"} {
		n := 0
		byAddress := withKey(func(w http.ResponseWriter, _ *http.Request) {
			n++
			if n > higherLimit {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		})
		site := fixedWindow{limit: 5, window: quarterHour, app: anyPage, before: byAddress}
		same(t, summary(site.probe(t, Options{Max: 100})), want+": a new X-API-Key")
	}
}

// droppingKeys serves some requests with an X-API-Key and five others. It drops further keys, and refuses the rest.
type droppingKeys struct {
	keys  dropping
	plain int
}

func (d *droppingKeys) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("X-API-Key") != "" {
		return d.keys.RoundTrip(r)
	}
	d.plain++
	return inMemory(func(w http.ResponseWriter, _ *http.Request) {
		if d.plain > 5 {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}).RoundTrip(r)
}

func TestDroppedConnectionLeavesACredentialUnsure(t *testing.T) {
	report := mustRun(t, Options{}, &droppingKeys{keys: dropping{7}})
	same(t, summary(report), "unsure; unsure: a new X-API-Key")
	contains(t, report, "the connection was dropped")
}

func TestSaysThatAnExcessNeedsAWindow(t *testing.T) {
	report := fixedWindow{limit: 9, window: quarterHour}.probe(t, Options{Expect: 5})
	same(t, summary(report), "ok; note: limit")
	contains(t, report, "Not examined: whether more than --expect requests are served in a window; give --window\n")
}

func TestFixedWindowThatEndsWithTheLimitIsNoFault(t *testing.T) {
	for _, window := range []time.Duration{0, quarterHour} {
		o := Options{Expect: 5, Window: window}
		report := fixedWindow{limit: 5, window: quarterHour, age: quarterHour - 50*time.Millisecond}.probe(t, o)
		same(t, summary(report), "unsure; unsure: limit")
		contains(t, report.Findings[0].Text, "Each process may count alone")
		same(t, summary(fixedWindow{limit: 11, window: quarterHour}.probe(t, o)), "fault; fault: limit")
	}
}

func TestHeadersOfSeveralProcessesGetNoUselessAdvice(t *testing.T) {
	for _, workers := range []int{2, 3} {
		n := 0
		report := mustRun(t, Options{Expect: 5}, inMemory(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-RateLimit-Remaining", strconv.Itoa(4-n/workers))
			n++
		}))
		same(t, report.Verdict, Unsure)
		contains(t, report.Findings[0].Text, "each process counts alone")
		same(t, strings.Contains(report.String(), "--max"), false)
	}
}

func TestReadsURLsAndHeadersAsCurlDoes(t *testing.T) {
	o := Options{URL: `http://\[::1\]/a\[0\]?f\[a\]=\{x\}\y`, Headers: []string{"X-Empty;", "X-Full: a;"}}
	mustRun(t, o, inMemory(func(w http.ResponseWriter, r *http.Request) {
		same(t, fmt.Sprintf("%s %s %q %q", r.Host, r.RequestURI, r.Header["X-Empty"], r.Header["X-Full"]), `[::1] /a[0]?f[a]={x}\y [""] ["a;"]`)
		w.WriteHeader(http.StatusTooManyRequests)
	}))
}
