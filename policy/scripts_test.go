package policy

import (
	"strings"
	"testing"
)

// expectMatches checks the routes of each path for POST.
func expectMatches(t *testing.T, p *Policy, paths map[string]string) {
	t.Helper()
	for path, want := range paths {
		if got := shown(p.appendMatches(nil, "POST", path)); got != want {
			t.Errorf("%.60s:\n got %s\nwant %s", path, got, want)
		}
	}
}

func TestPathAfterAScriptCountsForTheScript(t *testing.T) {
	const login = "nothing + POST /login.php"
	expectMatches(t, routed("POST /login.php", "POST /a.php", "POST /shops/:id/Pay.ASPX", "POST /slashed.cgi/"), map[string]string{
		"/login.php":               "POST /login.php",
		"/login.php/":              "POST /login.php",
		"/login.php/x":             login,
		"/login.php/x/y/?a=/b.php": login,
		"/login.php/x.php":         login,
		"/login.php/x.json":        login,
		"/login.php/a.php":         login,
		"/LOGIN.PHP/x":             login,
		"/login%2ephp/x":           login,
		"/login.php%2Fx":           login,
		`/login.php\x`:             login,
		"/login.php;a/x":           login,
		"//login.php//x":           login,
		"/api/v1/login.php/x":      login,
		"/index.php/login.php/x":   login,
		"/x/../login.php/x":        login,
		"/a.php/../login.php/x":    "nothing + POST /a.php + POST /login.php",
		"/shops/42/pay.aspx/x":     `nothing + POST /shops/:id/Pay.ASPX id="42"`,
		"/slashed.cgi/x":           "nothing + POST /slashed.cgi/",
		"/login.phpx/x":            "nothing",
		"/x/login.php/x":           "nothing",
		"/login/x":                 "nothing",

		"/login.php" + strings.Repeat("/x.php", 600): login,
	})
}

func TestEndingsOfScripts(t *testing.T) {
	for ending := range strings.FieldsSeq(".php .phtml .phar .cgi .fcgi .pl .py .aspx .ashx .asmx") {
		expectMatches(t, routed("POST /a"+ending), map[string]string{"/a" + ending + "/x": "nothing + POST /a" + ending})
	}
	for ending := range strings.FieldsSeq(".json .html .git .php.txt php") {
		expectMatches(t, routed("POST /a"+ending), map[string]string{"/a" + ending + "/x": "nothing"})
	}
}

func TestScriptCountsOnlyForARouteWithItsEnding(t *testing.T) {
	p := routed("POST /", "POST /:name", "POST /files/:name", "POST /files/:name/raw", "POST /all/*", "POST /pages/:page.php")
	expectMatches(t, p, map[string]string{
		"/a.php/x":         "nothing",
		"/index.php/x/y":   "nothing",
		"/files/a.php/raw": `POST /files/:name/raw name="a.php"`,
		"/all/a.php/x":     "POST /all/*",
		"/pages/a.php/x":   `nothing + POST /pages/:page.php page.php="a"`,
		"/pages/a.cgi/x":   "nothing",
	})
}

// The path's own route comes last, because answers name the last one.
func TestScriptIsSkippedOnlyIfTheOwnRouteSpellsIt(t *testing.T) {
	for _, c := range []struct{ script, own, path, want string }{
		{"/login.php", "/login.php/*", "/login.php/x", "POST /login.php/*"},
		{"/login.php", "/login.php/*", "/api/v1/Login.php/x", "POST /login.php/*"},
		{"/login.php", "/api/login.php/*", "/api/login.php/x", "POST /api/login.php/*"},
		{"/login.php", "/login.php/", "/login.php/", "POST /login.php/"},
		{"/login.php", "/login.php/help", "/login.php/help", "POST /login.php/help"},
		{"/:page.php", "/login.php/*", "/login.php/x", "POST /login.php/*"},
		{"/:page.php", "/:page.php/*", "/login.php/x", `POST /:page.php/* page.php="login"`},

		{"/login.php", "/login.php/help", "/login.php/x", "nothing + POST /login.php"},
		{"/login.php", "/*", "/login.php/x", "POST /login.php + POST /*"},
		{"/login.php", "/:a/x", "/login.php/x", `POST /login.php + POST /:a/x a="login.php"`},
		{"/login.php", "/:a/x.php", "/login.php/x.php", `POST /login.php + POST /:a/x.php a="login.php"`},
		{"/login.php", "/:a/x.php/*", "/login.php/x.php/y", `POST /login.php + POST /:a/x.php/* a="login.php"`},
		{"/login.php", "/:a/login.php/*", "/login.php/login.php/y", `POST /login.php + POST /:a/login.php/* a="login.php"`},
		{"/login.php", "/:page.php/*", "/login.php/x", `POST /login.php + POST /:page.php/* page.php="login"`},
		{"/a/b/login.php", "/a/*", "/a/b/login.php/x", "POST /a/b/login.php + POST /a/*"},
		{"/index.php", "/login", "/index.php/login", "POST /index.php + POST /login"},
		{"/index.php", "/x.php/*", "/index.php/x.php/y", "POST /index.php + POST /x.php/*"},
	} {
		expectMatches(t, routed("POST "+c.script, "POST "+c.own), map[string]string{c.path: c.want})
	}
}

func TestScriptInStripPrefixesIsSkipped(t *testing.T) {
	for _, c := range []struct{ prefixes, script, path, want string }{
		{"", "/index.php", "/index.php/login", "POST /index.php + POST /login"},
		{"/index.php", "/index.php", "/index.php/login", "POST /login"},
		{"/index.php", "/index.php", "/INDEX.php/x", "nothing"},
		{"/index.php", "/index.php", "/index.php", "POST /index.php"},
		{"/index.php", "/admin/index.php", "/admin/index.php/x", "nothing + POST /admin/index.php"},
		{"/index.php", "/a.php", "/index.php/a.php/x", "nothing + POST /a.php"},
		{"/de /app.php", "/app.php", "/de/app.php/login", "POST /login"},
		{"/de /app.php", "/app.php", "/app.php/login", "POST /login"},
		{"/shop/app.php", "/shop/app.php", "/shop/app.php/login", "POST /login"},
		{"/app.php/api", "/app.php", "/app.php/api/login", "POST /login"},
		{"/app.php/api", "/app.php", "/app.php/login", "nothing + POST /app.php"},
		{"/a/b /c/d", "/x.php", "/index.php/a/b/c/d/x.php/y", "nothing + POST /x.php"},
	} {
		p := routed("POST "+c.script, "POST /login")
		p.matcher = newMatcher(strings.Fields(c.prefixes), p.Routes)
		expectMatches(t, p, map[string]string{c.path: c.want})
	}
}

func TestScriptCountsByMethod(t *testing.T) {
	p := routed("GET /a.php", "ANY /b.php", "GET /c.php", "POST /c.php/*")
	for request, want := range map[string]string{
		"HEAD /a.php/x": "nothing + GET /a.php",
		"POST /a.php/x": "nothing",
		"PUT /b.php/x":  "nothing + ANY /b.php",
		"GET /c.php/x":  "nothing + GET /c.php",
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := shown(p.appendMatches(nil, method, path)); got != want {
			t.Errorf("%s:\n got %s\nwant %s", request, got, want)
		}
	}
}
