package integration_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/nodetest"
)

var ctx = context.Background()

// Limit a whole API with one line.
func ExampleClient_Limit() {
	node, stop := startNode(`
version: 1
buckets: {"posts:create::blog": {limit: 2, window: 1h}}
routes: {"POST /blogs/:blog/posts": ["posts:create::blog"]}`)
	defer stop()

	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Open, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("POST /blogs/{blog}/posts", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, "posted")
	})
	api := httptest.NewServer(limits.Limit(mux, weir.Options{
		Caller: func(r *http.Request) weir.Caller {
			return weir.Caller{Account: r.Header.Get("X-Account")} // which your API has authenticated
		},
	}))
	defer api.Close()

	for range 3 {
		req, err := http.NewRequest("POST", api.URL+"/blogs/42/posts", nil)
		if err != nil {
			log.Fatal(err)
		}
		req.Header.Set("X-Account", "1001")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			log.Fatal(err)
		}
		resp.Body.Close()
		fmt.Printf("%s, wait %q\n", resp.Status, resp.Header.Get("Retry-After"))
	}
	// Output:
	// 200 OK, wait ""
	// 200 OK, wait ""
	// 429 Too Many Requests, wait "1800"
}

// Revoke a session that exceeds the global limit.
func ExampleOptions() {
	node, stop := startNode(`
version: 1
global: {limit: 2, window: 1h, effect: revoke_session}
buckets: {me: {limit: 100, window: 1h}}
routes: {GET /users/@me: [me]}`)
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Open, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()
	var logins sync.Map // weir.Caller by token; use your database
	logins.Store("t1", weir.Caller{Account: "1001", Credential: weir.Session})
	mux := http.NewServeMux()
	mux.HandleFunc("GET /users/@me", func(http.ResponseWriter, *http.Request) {})

	api := limits.Limit(mux, weir.Options{
		Caller: func(r *http.Request) weir.Caller {
			login, _ := logins.Load(r.Header.Get("Authorization"))
			caller, _ := login.(weir.Caller) // empty without a log-in; then weir counts by address
			return caller
		},
		RevokeSession: func(r *http.Request, _ weir.Decision) {
			logins.Delete(r.Header.Get("Authorization"))
		},
	})

	for range 3 {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/users/@me", nil)
		r.Header.Set("Authorization", "t1")
		api.ServeHTTP(w, r)
		_, loggedIn := logins.Load("t1")
		fmt.Println(w.Code, loggedIn)
	}
	// Output:
	// 200 true
	// 200 true
	// 429 false
}

// Count by the visitor's address if one proxy is in front of the API.
func ExampleOptions_proxy() {
	node, stop := startNode(`{version: 1, buckets: {all: {limit: 1, window: 1h}}, routes: {"*": [all]}}`)
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Open, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()
	handler := http.NotFoundHandler()

	api := limits.Limit(handler, weir.Options{TrustedHops: 1})

	for _, visitors := range []string{"203.0.113.7", "203.0.113.8", "198.51.100.1, 203.0.113.7"} { // the last has forged an address
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
		r.Header.Set("X-Forwarded-For", visitors)
		api.ServeHTTP(w, r)
		fmt.Println(w.Code)
	}
	// Output:
	// 404
	// 404
	// 429
}

func ExampleClient_Decide() {
	node, stop := startNode(`
version: 1
buckets: {search: {limit: 20, window: 1h}}
routes: {GET /search: [search]}`)
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Open, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()

	d, err := limits.Decide(ctx, weir.Request{Route: "GET /search", Caller: weir.Caller{IP: "203.0.113.7"}})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(d.Allowed, d.Buckets[0].Remaining)

	_, err = limits.Decide(ctx, weir.Request{Route: "GET /serach", Caller: weir.Caller{IP: "203.0.113.7"}})
	fmt.Println(err)
	// Output:
	// true 19
	// weir: Bad Request: route: unknown route "GET /serach"
}

// Limit log-ins per e-mail address inside a handler.
func ExampleClient_Allowance() {
	node, stop := startNode(`
version: 1
allowances: {log_in: {address: {kind: bucket, key: email, limit: 1, window: 15m}}}`)
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Open, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()

	logIn := func(w http.ResponseWriter, r *http.Request) {
		d, err := limits.Allowance(r.Context(), "log_in", weir.AllowanceRequest{
			Subject: weir.Subject{Email: r.FormValue("email")},
		})
		switch {
		case err != nil:
			http.Error(w, "", http.StatusInternalServerError)
		case !d.Allowed:
			d.Refuse(w)
		default:
			fmt.Fprint(w, "now check the password")
		}
	}

	for range 2 {
		w := httptest.NewRecorder()
		logIn(w, httptest.NewRequest("POST", "/log-in?email=ann@example.com", nil))
		fmt.Printf("%d, wait %q\n", w.Code, w.Header().Get("Retry-After"))
	}
	// Output:
	// 200, wait ""
	// 429, wait "900"
}

// Limit a tenant's bursts and its total for a day, without a policy.
func ExampleClient_Check() {
	node, stop := startNode("version: 1")
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Closed, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()

	burst := weir.Check{Key: "tenant:42", Limit: 10, Window: time.Minute, Cost: new(4)}
	day := weir.Check{Key: "tenant:42", Limit: 1000, Window: 24 * time.Hour, Cost: new(4)}
	for range 3 {
		c, err := limits.Check(ctx, weir.All, burst, day)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(c.Allowed, c.Checks[0].Remaining, c.Checks[1].Remaining)
	}
	c, err := limits.Refund(ctx, burst, day) // the work was not done
	fmt.Println(c.Checks[0].Remaining, c.Checks[1].Remaining, err)

	burst.Cost = new(0) // take nothing
	c, err = limits.Check(ctx, weir.Each, burst)
	fmt.Println(c.Allowed, c.Checks[0].Remaining, err)
	// Output:
	// true 6 996
	// true 2 992
	// false 2 992
	// 6 996 <nil>
	// true 6 <nil>
}

// Count the rows of an export against a customer's own limit.
func ExampleOptions_cost() {
	node, stop := startNode("version: 1\nbuckets: {rows: {limit: 100, window: 1d, counts: cost}}\nroutes: {GET /export: [rows]}")
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Closed, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /export", func(http.ResponseWriter, *http.Request) {})
	limitsOf := func(*http.Request) map[string]int { return map[string]int{"rows": 5} }

	api := limits.Limit(mux, weir.Options{
		Prepare: func(r *http.Request, request *weir.Request) bool {
			request.Cost = new(len(r.URL.Query()["id"]))
			request.Limits = limitsOf(r) // from your database, such as {"rows": 5}
			return true
		},
	})
	for _, query := range []string{"id=1&id=2&id=3", "id=4&id=5&id=6", "id=4&id=5"} {
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest("GET", "/export?"+query, nil))
		fmt.Println(w.Code)
	}
	// Output:
	// 200
	// 429
	// 200
}

// Exit at start if the set-up is wrong.
func ExampleClient_Verify() {
	node, stop := startNode("version: 1")
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{node}, WhenAway: weir.Open, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()

	if err := limits.Verify(ctx); errors.Is(err, weir.ErrSetup) {
		log.Fatal(err) // other errors mean that a node is unavailable
	}
	// Output:
}

func ExampleClient_Wait() {
	address, stop := startNodeWithClock("version: 1", time.Now)
	defer stop()
	limits, err := weir.New(weir.Config{Nodes: []string{address}, WhenAway: weir.Closed, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer limits.Close()
	statuses := []int{429, 200}
	callProvider := func() (status int, retryAfter string) {
		status, statuses = statuses[0], statuses[1:]
		fmt.Println(status, "from the provider")
		return status, "0.1"
	}

	work := func(ctx context.Context, tokens int) error {
		provider := weir.Check{Key: "llm", Limit: 60_000, Window: time.Minute, Burst: 10_000, Cost: &tokens, Wait: time.Minute, Requeue: true}
		for backoff := time.Second; ; backoff = min(2*backoff, time.Minute) {
			turn, err := limits.Wait(ctx, provider)
			if err != nil {
				return err
			}
			if turn.Checks[0].Never {
				return fmt.Errorf("%d tokens exceed the burst, so they never get a turn", tokens)
			}
			if !turn.Allowed { // the turn would be more than a minute away
				select {
				case <-time.After(cmp.Or(turn.Checks[0].RetryAfter.Duration, backoff)):
				case <-ctx.Done():
					return ctx.Err()
				}
				continue
			}
			status, retryAfter := callProvider() // the header has seconds or a date, or is missing
			if status != http.StatusTooManyRequests {
				return nil
			}
			pause, _ := time.ParseDuration(retryAfter + "s")
			if date, err := http.ParseTime(retryAfter); err == nil {
				pause = max(time.Until(date), 0)
			}
			pause = cmp.Or(pause, backoff)
			if err := limits.Pause(ctx, pause, provider); errors.Is(err, weir.ErrAway) {
				select { // no node answers, so pause this worker alone
				case <-time.After(pause):
				case <-ctx.Done():
					return ctx.Err()
				}
			} else if err != nil {
				return err
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	fmt.Println(work(ctx, 1))
	fmt.Println(work(ctx, 10_001))
	// Output:
	// 429 from the provider
	// 200 from the provider
	// <nil>
	// 10001 tokens exceed the burst, so they never get a turn
}

// The client's code in the manual is part of the examples above or of the tests with frameworks, except the
// first program, which has a name, and which a test in tests/clients runs.
func TestReadmeMatchesExamples(t *testing.T) {
	page := nodetest.ReadFile(t, "../README.md")
	for _, name := range []string{"frameworks/go.md", "addresses.md", "handlers.md", "refunds.md", "recipes/workers.md"} {
		page += nodetest.ReadFile(t, "../../../docs/"+name)
	}
	var code []byte
	const frameworks = "../../../tests/libraries/frameworks_test.go"
	for _, name := range []string{"example_test.go", "example_permit_test.go", "example_protection_test.go", frameworks} {
		file, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		code = append(code, file...)
	}
	indent := regexp.MustCompile(`(?m)^\t*`)
	examples := indent.ReplaceAllString(string(code), "")
	shown := regexp.MustCompile("(?ms)^```go\n(.*?)^```$").FindAllStringSubmatch(page, -1)
	for _, m := range shown {
		if !strings.Contains(examples, indent.ReplaceAllString(m[1], "")) {
			t.Errorf("no example contains\n%s", m[1])
		}
	}
	if len(shown) < 4 {
		t.Errorf("found only %d code blocks", len(shown))
	}
}
