package weir

import (
	"go/build"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func routeOf(next http.Handler, r *http.Request) (route string, params map[string]string, matched bool) {
	t := targetOf(next, r)
	return t.route, t.params, !t.missing
}

func TestRouteOfPattern(t *testing.T) {
	for _, c := range []struct{ pattern, method, path, want string }{
		{"GET /guilds/{guild_id}/emojis", "GET", "/guilds/42/emojis", "GET /guilds/:guild_id/emojis"},
		{"GET /a", "HEAD", "/a", "GET /a"},
		{"/a", "HEAD", "/a", "GET /a"},
		{"/a", "POST", "/a", "POST /a"},
		{"example.com/a", "GET", "/a", "GET /a"},
		{"PUT  example.com/a/{b}", "PUT", "/a/1", "PUT /a/:b"},
		{"/dl/", "GET", "/dl/x/y", "GET /dl/*"},
		{"/dl/{rest...}", "GET", "/dl/x/y", "GET /dl/*"},
		{"/dl/{$}", "GET", "/dl/", "GET /dl/"},
		{"/", "GET", "/x", "GET /*"},
		{"/{$}", "GET", "/", "GET /"},
		{"/users/@me/%7Bx%7D", "GET", "/users/@me/{x}", "GET /users/@me/{x}"},
		{"/a...", "GET", "/a...", "GET /a..."},
	} {
		mux := http.NewServeMux()
		mux.HandleFunc(c.pattern, func(http.ResponseWriter, *http.Request) {})
		r := httptest.NewRequest(c.method, "http://example.com"+c.path, nil)
		route, _, matched := routeOf(mux, r)
		if route != c.want || !matched {
			t.Errorf("%s: %q, want %q", c.pattern, route, c.want)
		}
	}
}

// The client sends a hash in place of a token and of values that weir would reject.
func TestHashesTokensAndInvalidParams(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/webhooks/{webhook_id}/{token}", func(http.ResponseWriter, *http.Request) {})
	_, params, _ := routeOf(mux, httptest.NewRequest("POST", "/webhooks/"+strings.Repeat("a", 257)+"/abc", nil))
	want := map[string]string{ // printf abc | sha256sum; printf a%.0s {1..257} | sha256sum
		"token":      "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
		"webhook_id": "e8d95cc2b4bc198c54b40bd214df958afb65f5e73d2c2eafe0593cf5c635c1f0",
	}
	if !maps.Equal(params, want) {
		t.Errorf("%v", params)
	}
	_, params, _ = routeOf(mux, httptest.NewRequest("POST", "/webhooks/"+strings.Repeat("a", 256)+"/abc", nil))
	same(t, "256 bytes", params["webhook_id"], strings.Repeat("a", 256))
	_, params, _ = routeOf(mux, httptest.NewRequest("POST", "/webhooks/%ff/abc", nil))
	same(t, "invalid UTF-8", params["webhook_id"], "a8100ae6aa1940d0b663bb31cd466142ebbdbd5187131b92d93818987832eb89") // printf '\377' | sha256sum
}

func TestSafePathHashesOnlyWhatItMust(t *testing.T) {
	long := strings.Repeat("a", 257)
	for _, c := range []struct{ path, route, want string }{
		{"/a;b/%61.c", "", "/a;b/%61.c"},
		{"/items/" + long, "", "/items/" + hashed(long)},
		{"/items/a%00%ff", "", "/items/" + hashed("a\x00\xff")},
		{"/items/%2F" + long, "", "/items/%2F" + long},
		{"/two;%ff", "", "/two%3B" + hashed("\xff")},
		{"/100%25%3F.." + long + ".", "", "/100%25%3F.." + hashed(long) + "."},
		{"/login.php/" + long, "", "/login.php/" + hashed(long)},
		{"/" + long + ".php/x", "", "/" + hashed(long) + ".php/x"},
		{"/hooks/a.b;c/x", "GET /hooks/:token/*", "/hooks/" + hashed("a.b;c") + "/x"},
	} {
		same(t, c.path, safePath(c.path, c.route), c.want)
	}
}

// routeOf finds the same route and values in front of a mux as behind it, where the mux
// provides them.
func FuzzRoute(f *testing.F) {
	for _, path := range []string{"/a/1", "/a/1/b/2", "/a/%2F/b/%zz", "//a/../a/x/b/y", "/a/./b", "/c/x/y/", "/c", "/a/1/", "/%61/1", "/a/%20/b/ä", "/d/x/", "/d/x"} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		u, err := url.ParseRequestURI(path)
		if err != nil || !strings.HasPrefix(path, "/") {
			return
		}
		inner, outer := http.NewServeMux(), http.NewServeMux()
		var route string
		var params map[string]string
		behind := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			route, params, _ = routeOf(http.NotFoundHandler(), r)
		})
		for _, pattern := range []string{"GET /a/{x}", "/a/{x}/b/{y}", "/c/{x}/{rest...}", "/d/{x}/", "/{$}"} {
			inner.Handle(pattern, behind)
			outer.Handle(pattern, http.NotFoundHandler())
		}
		r := &http.Request{Method: "GET", URL: u, Host: "example.com"}
		before, values, matched := routeOf(outer, r)
		w := httptest.NewRecorder()
		inner.ServeHTTP(w, r)
		if w.Code >= 300 && w.Code < 400 {
			return // a redirect: the client will request another path
		}
		if before != route || !maps.Equal(values, params) || matched != (route != "") {
			t.Errorf("%s: in front %q %q %t, behind %q %q", path, before, values, matched, route, params)
		}
	})
}

// The folder can be copied into any program.
func TestImportsOnlyStandardLibrary(t *testing.T) {
	p, err := build.ImportDir(".", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range p.Imports {
		// Other modules have a dot in their first element, except this one.
		if first, _, _ := strings.Cut(path, "/"); first == "weir" || strings.Contains(first, ".") {
			t.Errorf("the package imports %s", path)
		}
	}
	if len(p.Imports) < 10 {
		t.Errorf("found only %d imports", len(p.Imports))
	}
}

func TestLongTokenHasOneKeyByPathAndByPattern(t *testing.T) {
	token := "eyJhbGciOiJIUzI1NiJ9." + strings.Repeat("a", 220) + "." + strings.Repeat("b", 43)
	same(t, "a JWT", safePath("/reset/"+token, ""), "/reset/"+safeValue("code", token))
	same(t, "with a format", safePath("/reset/"+token+".json", ""), "/reset/"+token+".json")
}
