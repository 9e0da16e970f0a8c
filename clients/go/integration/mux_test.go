package integration_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	weir "weir/clients/go"
	"weir/policy"
	"weir/policy/file"
)

// planner is a node without a network. It finds the buckets of a request with a real policy,
// and allows the request.
type planner struct {
	policy  *policy.Policy
	counted []string // buckets
	latest  string   // request
}

// newPlanner returns a node with the buckets a, b and c, and its client.
func newPlanner(t rapid.TB, routes string) (*planner, *weir.Client) {
	const rule = "{limit: 2, window: 1h}"
	rules, _, err := file.Parse("test.yaml", fmt.Appendf(nil, "version: 1\nbuckets: {a: %s, b: %[1]s, c: %[1]s, account: {limit: 2, window: 1h, key: [account]}}\nroutes: {%s}", rule, routes))
	if err != nil {
		t.Fatal(err)
	}
	p := &planner{policy: rules}
	c, err := weir.New(weir.Config{
		Nodes: []string{"http://a"}, WhenAway: weir.Closed, HTTPClient: &http.Client{Transport: p}, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return p, c
}

func (p *planner) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	p.latest = string(body)
	var sent policy.Request
	if err := json.Unmarshal(body, &sent); err != nil {
		return nil, err
	}
	var plan policy.Plan
	keys := policy.NewKeys([16]byte{}, 1)
	err = p.policy.Plan(&plan, keys, &sent, policy.Arrival{Now: time.Now})
	w := httptest.NewRecorder()
	if err != nil {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusBadRequest)
		json.NewEncoder(w).Encode(err)
		return w.Result(), nil
	}
	for _, b := range plan.Buckets {
		p.counted = append(p.counted, b.Name)
	}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, `{"allowed":true,"degraded":false,"buckets":[]}`)
	return w.Result(), nil
}

// outcome returns the status of a request, and the buckets that counted it.
func (p *planner) outcome(h http.Handler, r *http.Request) string {
	p.counted = nil
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return fmt.Sprint(w.Code, p.counted)
}

var noContent = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })

func mount(pattern string, h http.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle(pattern, h)
	return mux
}

// opaque hides the type of a handler, as any middleware does.
func opaque(h http.Handler) http.Handler { return http.HandlerFunc(h.ServeHTTP) }

func TestLimitCountsRouteOfHandler(t *testing.T) {
	const item, subtree = `"GET /api/items/:id": [a],`, `"GET /api/*": [b],`
	inner := mount("GET /api/items/{id}", noContent)
	for name, c := range map[string]struct {
		routes     string
		api        http.Handler
		path, want string
	}{
		"inner mux":             {item, mount("/api/", inner), "/api/items/1", "204 [a]"},
		"inner mux, no pattern": {item, mount("/api/", inner), "/api/other", "404 []"},
		"unlimited mount":       {item + `"GET /api/*": []`, mount("/api/", inner), "/api/items/1", "204 [a]"},
		"only the mount":        {subtree, mount("/api/", inner), "/api/items/1", "204 [b]"},
		"only the mount, 404":   {subtree, mount("/api/", inner), "/api/other", "404 [b]"},
		"behind middleware":     {item + subtree, mount("/api/", opaque(inner)), "/api/items/1", "204 [a]"},
		"any handler":           {item, noContent, "/api/items/%ff?q", "204 [a]"},
		"any handler, no route": {item, noContent, "/other", "500 []"},
		"malformed path":        {item, noContent, "/api/items/%2F%ff", "400 []"},
		"encoded final slash":   {item, noContent, "/api/items/a%2Fb/%2F", "204 [a]"},
		"long path":             {subtree, noContent, "/api" + strings.Repeat("/a", 5000), "414 []"},
	} {
		node, client := newPlanner(t, c.routes)
		same(t, name, node.outcome(client.Limit(c.api, weir.Options{}), httptest.NewRequest("GET", c.path, nil)), c.want)
	}

	node, client := newPlanner(t, item+subtree)
	get := func(h http.Handler) string { return node.outcome(h, httptest.NewRequest("GET", "/api/items/1", nil)) }
	same(t, "a Limit on each mux", get(client.Limit(mount("/api/", client.Limit(inner, weir.Options{})), weir.Options{})), "204 [b a]")
	same(t, "behind StripPrefix", get(mount("/api/", http.StripPrefix("/api", client.Limit(noContent, weir.Options{})))), "204 [a]")
	for _, pattern := range []string{"/api/*", "/api/items/{id:[0-9]+}", "items"} {
		r := httptest.NewRequest("GET", "/api/items/1", nil)
		r.Pattern = pattern // as another router sets it
		same(t, pattern, node.outcome(client.Limit(noContent, weir.Options{}), r), "204 [a]")
	}
}

func TestPreflightNeedsNoRoute(t *testing.T) {
	for _, api := range []http.Handler{mount("/a", noContent), noContent} {
		for _, c := range []struct{ routes, asks, body, want string }{
			{"POST /a: [a]", "POST", "", "204 []"},
			{"OPTIONS /a: [b]", "POST", "", "204 [b]"},
			{"'*': [account]", "POST", "", "204 []"},
			{"POST /a: [a]", "", "", "500 []"},
			{"POST /a: [a]", "POST", "password=guess", "500 []"},
		} {
			node, client := newPlanner(t, c.routes)
			r := httptest.NewRequest("OPTIONS", "/a", strings.NewReader(c.body))
			r.Header.Set("Origin", "https://app.example")
			r.Header.Set("Access-Control-Request-Method", c.asks)
			same(t, fmt.Sprint(c), node.outcome(client.Limit(api, weir.Options{}), r), c.want)
		}
	}
}

// However muxes are nested and a path is spelled, a handler runs only after the bucket of its
// own route has counted the request. The plain spelling reaches it.
func TestHandlerRunsOnlyIfCounted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pick := func(label string, from ...string) string { return rapid.SampledFrom(from).Draw(t, label) }
		leaf := rapid.SampledFrom([]struct{ pattern, route, path string }{
			{"/login", "/login", "/login"},
			{"/café", "/café", "/caf%C3%A9"},
			{"/items/{id}", "/items/:id", "/items/7"},
			{"/items/{id}/{$}", "/items/:id/", "/items/7/"},
			{"/files/{rest...}", "/files/*", "/files/7/7"},
		}).Draw(t, "leaf")
		var prefix string // of all mounts so far
		routes := `"GET /*": [],`
		var build func(depth int, visible string) http.Handler
		build = func(depth int, visible string) http.Handler {
			method := pick("method", "", "GET ")
			if depth == 0 {
				routes += fmt.Sprintf(`"GET %s%s": [a]`, prefix, leaf.route)
				return mount(method+visible+leaf.pattern, noContent)
			}
			segment := pick("mount", "/api", "/v1")
			prefix, visible = prefix+segment, visible+segment
			routes += fmt.Sprintf(`"GET %s/*": [%s],`, prefix, pick("buckets", "", "b"))
			switch pattern := method + visible + "/"; pick("nesting", "direct", "middleware", "strip") {
			case "direct":
				return mount(pattern, build(depth-1, visible))
			case "middleware":
				return mount(pattern, opaque(build(depth-1, visible)))
			default:
				return mount(pattern, http.StripPrefix(visible, build(depth-1, "")))
			}
		}
		api := build(rapid.IntRange(0, 3).Draw(t, "depth"), "")
		if rapid.Bool().Draw(t, "outer middleware") {
			api = opaque(api)
		}
		node, client := newPlanner(t, routes)
		api = client.Limit(api, weir.Options{})
		if got := node.outcome(api, httptest.NewRequest("GET", prefix+leaf.path, nil)); got != "204 [a]" {
			t.Fatalf("the plain path: %s", got)
		}
		spellings := rapid.SampledFrom([][2]string{
			{"/", "//"}, {"/", "/./"}, {"/", "/x/../"}, {"/", "%2F"}, {"/", "/%2e/"}, {"i", "%69"}, {"i", "I"}, {"%C3%A9", "é"}, {"%C3", "%c3"},
			{"7", "%ff"}, {"7", "%00"}, {"7", "%2e%2e"}, {"7", "..%2F..%2Fx"}, {"7", ";7"}, {"7", `\`}, {"7", "#"}, {"7", "%3F"}, {"7", "%25"},
			{"7", strings.Repeat("8", 300)}, {"", "/"}, {"", ".json"},
		})
		for range 10 {
			path := (prefix + leaf.path)[1:]
			for _, s := range rapid.SliceOfN(spellings, 1, 3).Draw(t, "spellings") {
				if at := strings.LastIndex(path, s[0]); at >= 0 {
					path = path[:at] + s[1] + path[at+len(s[0]):]
				}
			}
			got := node.outcome(api, httptest.NewRequest(pick("request", "GET", "HEAD"), "/"+path, nil))
			if strings.HasPrefix(got, "204") && !slices.Contains(node.counted, "a") {
				t.Fatalf("/%s: %s after %s", path, got, node.latest)
			}
		}
	})
}

func TestOnlyRedirectsOfHandlersCount(t *testing.T) {
	node, client := newPlanner(t, `"*": [a]`)
	mux := mount("/two/", noContent)
	mux.Handle("/api/", mount("/api/two/{$}", noContent))
	mux.Handle("/old", http.RedirectHandler("/old/", http.StatusTemporaryRedirect))
	mux.HandleFunc("/own", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/own/", http.StatusTemporaryRedirect)
	})
	for path, want := range map[string]string{
		"/two": "307 []", "//two/": "307 []", "/api/two": "307 []", "/two/": "204 [a]", "/old": "307 [a]", "/own": "307 [a]",
	} {
		same(t, path, node.outcome(client.Limit(mux, weir.Options{}), httptest.NewRequest("GET", path, nil)), want)
	}
}

// A path has every route that it would have at /v1/forward-auth, which gets it unchanged.
func TestSafePathKeepsEveryRoute(t *testing.T) {
	node, client := newPlanner(t, `GET /two: [a], GET /two/two: [a], GET /two.php: [b], "GET /:page.php": [b], "GET /:model:run": [c]`)
	api := client.Limit(noContent, weir.Options{})
	pieces := rapid.SampledFrom([]string{
		"two", "%74wo", ".php", ":run", ";", "%3B", ".", "%2e", "..", "/", "%2F", "%5C", "%25", strings.Repeat("a", 300),
	})
	rapid.Check(t, func(t *rapid.T) {
		path := "/" + strings.Join(rapid.SliceOfN(pieces, 1, 6).Draw(t, "pieces"), "")
		node.latest = ""
		node.outcome(api, httptest.NewRequest("GET", path, nil))
		var sent weir.Request
		if err := json.Unmarshal([]byte(node.latest), &sent); err != nil {
			t.Fatalf("the client has not asked about %s: %v", path, err)
		}
		if !slices.Equal(node.policy.RoutesFor("GET", sent.Path), node.policy.RoutesFor("GET", path)) {
			t.Fatalf("%s has other routes than %s", sent.Path, path)
		}
	})
}
