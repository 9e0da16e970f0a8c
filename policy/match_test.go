package policy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// routed returns a policy with these routes, such as "GET /guilds/:guild_id".
func routed(names ...string) *Policy {
	p := Policy{StripPrefixes: []string{"/api", "/" + AnyVersion}}
	for _, name := range names {
		method, path, _ := strings.Cut(name, " ")
		route := &Route{Name: name, Method: method, Path: path}
		for segment := range strings.SplitSeq(path, "/") {
			if parameter, ok := strings.CutPrefix(segment, ":"); ok {
				route.Params = append(route.Params, parameter)
			}
		}
		p.Routes = append(p.Routes, route)
	}
	return New(p, nil)
}

// shown returns the routes with their parameters as one text.
func shown(matches []match, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	var texts []string
	for _, f := range matches {
		text := "nothing"
		if f.route != nil {
			text = f.route.Name
			for _, name := range f.route.Params {
				text += fmt.Sprintf(" %s=%q", name, f.params[name])
			}
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, " + ")
}

func TestFind(t *testing.T) {
	const malformed = "error: the path is malformed"
	p := routed("GET /", "GET /guilds/:guild_id", "GET /guilds/:guild_id/members/:user_id", "GET /guilds/me", "GET /guilds/me/:x/y",
		"POST /guilds/:id", "GET /search", "GET /search/", "HEAD /search", "GET /files/*", "GET /files/list", "GET /u/:id/*",
		"GET /health", "GET /v2/old", "GET /api/keys", "GET /slashed/", "GET /mixedCase")
	for _, c := range []struct{ method, target, want string }{
		{"GET", "/guilds/42", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/guilds/42?limit=5&path=/a/../b", `GET /guilds/:guild_id guild_id="42"`},
		{"POST", "/guilds/42", `POST /guilds/:id id="42"`},
		{"DELETE", "/guilds/42", "nothing"},
		{"GET", "/guilds/42/members/7", `GET /guilds/:guild_id/members/:user_id guild_id="42" user_id="7"`},
		{"GET", "/nowhere", "nothing"},
		{"OPTIONS", "*", "nothing"},

		// A literal wins over a parameter, and a parameter over *, if the rest of the path matches.
		{"GET", "/guilds/me", "GET /guilds/me"},
		{"GET", "/guilds/me/members/7", `GET /guilds/:guild_id/members/:user_id guild_id="me" user_id="7"`},
		{"GET", "/files/list", "GET /files/list"},
		{"GET", "/files/list/all", "GET /files/*"},
		{"GET", "/files/", "GET /files/*"},
		{"GET", "/files", "nothing"},

		// HEAD counts as GET if it has no route.
		{"HEAD", "/guilds/42", `GET /guilds/:guild_id guild_id="42"`},
		{"HEAD", "/search", "HEAD /search"},
		{"get", "/guilds/42", `GET /guilds/:guild_id guild_id="42"`},

		// CONNECT opens a WebSocket over HTTP/2.
		{"CONNECT", "/guilds/42", `GET /guilds/:guild_id guild_id="42"`},
		{"connect", "/search", "GET /search"},

		// A slash at the end only matters if two routes differ by it.
		{"GET", "/search", "GET /search"},
		{"GET", "/search/", "GET /search/"},
		{"GET", "/guilds/42/", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/guilds/", "nothing"},
		{"GET", "/slashed", "GET /slashed/"},

		// Literals match in any letter case. Values keep theirs.
		{"GET", "/Guilds/ABC", `GET /guilds/:guild_id guild_id="ABC"`},
		{"GET", "/guilds/ME", "GET /guilds/me"},
		{"GET", "/API/V1/guilds/42", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/mixedcase", "GET /mixedCase"},

		// Some servers ignore a format after a literal.
		{"GET", "/health.json", "nothing + GET /health"},
		{"GET", "/health.x1/", "nothing + GET /health"},
		{"GET", "/guilds/me.json", `GET /guilds/:guild_id guild_id="me.json" + GET /guilds/me`},
		{"GET", "/guilds/example.com", `GET /guilds/:guild_id guild_id="example.com"`},
		{"GET", "/files/list.csv", "GET /files/* + GET /files/list"},

		// Rails cuts it off before it decodes.
		{"GET", "/health.a%2Eb", "nothing + GET /health"},
		{"GET", "//api//health.%2e%2e;x//?a.b", "nothing + GET /health"},
		{"GET", "/health.min.js", "nothing"},
		{"GET", "/health.min.j%73", "nothing"},
		{"GET", "/health.a%2Eb.js", "nothing"},
		{"GET", "/health.a%2Eb/x", "nothing"},
		{"GET", "/guilds/42.a%2Eb", `GET /guilds/:guild_id guild_id="42.a.b"`},

		// Prefixes are dropped, unless a route has them.
		{"GET", "/api/guilds/42", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/v10/guilds/42", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/api/v1/guilds/42", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/v1/api/guilds/42", "nothing"},
		{"GET", "/v/guilds/42", "nothing"},
		{"GET", "/v1a/guilds/42", "nothing"},
		{"GET", "/apis/guilds/42", "nothing"},
		{"GET", "/api/api/guilds/42", "nothing"},
		{"GET", "/api", "GET /"},
		{"GET", "/api/v1/", "GET /"},
		{"GET", "/api/v2/old", "GET /v2/old"},
		{"GET", "/v1/old", "nothing"},
		{"GET", "/api/keys", "GET /api/keys"},
		{"GET", "/keys", "nothing"},
		{"GET", "/index.php/guilds/42", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/index.php/api/v1/guilds/42", `GET /guilds/:guild_id guild_id="42"`},

		// Characters may be encoded.
		{"GET", "/%67uilds/%34%32", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/guilds/a+b%20c%25", `GET /guilds/:guild_id guild_id="a+b c%"`},
		{"GET", "/.well-known/x", "nothing"},

		// Some servers split segments at an encoded slash.
		{"GET", "/guilds%2F42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/guilds/a%2Fb", `nothing + GET /guilds/:guild_id guild_id="a/b"`},
		{"GET", "/guilds/a%2fmembers%2f7", `GET /guilds/:guild_id guild_id="a/members/7" + GET /guilds/:guild_id/members/:user_id guild_id="a" user_id="7"`},
		{"GET", "/guilds/https%3A%2F%2Fa.example%2F", `nothing + GET /guilds/:guild_id guild_id="https://a.example/"`},

		// Some split them at a backslash, too, or only there.
		{"GET", `/guilds\42`, `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/guilds/a%5Cb", `nothing + GET /guilds/:guild_id guild_id="a\\b"`},
		{"GET", "/guilds%5Ca%2Fb", `nothing + GET /guilds/:guild_id guild_id="a/b"`},
		{"GET", "/guilds%2Fa%5Cb", `nothing + GET /guilds/:guild_id guild_id="a\\b"`},

		// Some drop the text after a semicolon, up to the next slash or to the end.
		{"GET", "/guilds/42;1", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/guilds/42%3b1", `GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/guilds/;1", `nothing + GET /guilds/:guild_id guild_id=";1"`},
		{"GET", "/guilds;a=b/42;1;2/members;/7;jsessionid=x", `nothing + GET /guilds/:guild_id/members/:user_id guild_id="42" user_id="7"`},
		{"GET", "/health;/x/y", "nothing + GET /health"},
		{"GET", "/guilds/me;x", `GET /guilds/:guild_id guild_id="me" + GET /guilds/me`},
		{"GET", "/guilds%2F42;%2Fx/members/7", `nothing + GET /guilds/:guild_id/members/:user_id guild_id="42" user_id="7" + GET /guilds/:guild_id guild_id="42"`},

		// Most resolve dots and join slashes.
		{"GET", "//guilds//42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "//api//v1//guilds/42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/x/../guilds/./42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/../../guilds/42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/x/%2e%2e/guilds/%2E/42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/x/..%2fguilds%2f42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "/x/..;/guilds/42", `nothing + GET /guilds/:guild_id guild_id="42" + GET /`},
		{"GET", "/search/x/..", "nothing + GET /search/"},
		{"GET", "/files/../health", "GET /files/* + GET /health"},
		{"GET", "/files//list", "GET /files/* + GET /files/list"},
		{"GET", "/u/1/../2/x", `GET /u/:id/* id="1" + GET /u/:id/* id="2"`},

		// Servers that parse the path as a URL see a host after two slashes.
		{"GET", "//x/guilds/42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", `/\x/guilds/42`, `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "///x@y:80/y/../guilds/42", `nothing + GET /guilds/:guild_id guild_id="42"`},
		{"GET", "//health", "nothing + GET /health + GET /"},

		// No route is that long.
		{"GET", strings.Repeat("/a", 70), "nothing"},
		{"GET", strings.Repeat("/a", 70) + "%20", "nothing"},
		{"GET", strings.Repeat("/a", 70) + ";", "error: servers read the path in too many ways; send it without encoded slashes, semicolons and dots"},

		// Malformed paths, such as overlong encodings of UTF-8.
		{"GET", "/guilds/%c0%ae%c0%ae/x", malformed},
		{"GET", "/%c1%a7uilds/42", malformed},
		{"GET", "/caf%e9", malformed},
		{"GET", "/guilds/42%00", malformed},
		{"GET", "/search%0a", malformed},
		{"GET", "/guilds/4%2", malformed},
		{"GET", "/guilds/%zz", malformed},
		{"GET", "/health#/../guilds/42", malformed},
		{"GET", "guilds/42", malformed},
		{"GET", "http://a.example/guilds/42", malformed},
		{"GET", "", malformed},
	} {
		if got := shown(p.appendMatches(nil, c.method, c.target)); got != c.want {
			t.Errorf("%s %s:\n got %s\nwant %s", c.method, c.target, got, c.want)
		}
	}
}

// A segment that looks like a prefix can be a value, such as the name of an owner.
func TestPrefixCanBeAParameterValue(t *testing.T) {
	p := routed("GET /:owner/:project", "GET /status")
	for target, want := range map[string]string{
		"/api/status": "GET /status",
		"/v1/orders":  `GET /:owner/:project owner="v1" project="orders"`,
		"/api/v1":     `GET /:owner/:project owner="api" project="v1"`,
		"/api/v1/a/b": `GET /:owner/:project owner="a" project="b"`,
		"/api/v1/a":   `GET /:owner/:project owner="v1" project="a"`,
	} {
		if got := shown(p.appendMatches(nil, "GET", target)); got != want {
			t.Errorf("%s:\n got %s\nwant %s", target, got, want)
		}
	}
}

// rank returns how well a segment of a path matches a segment of a route. 0 is no match.
func rank(declared, segment string) byte {
	switch {
	case declared == segment && declared != "*":
		return 3
	case strings.HasPrefix(declared, ":") && segment != "":
		return 2
	}
	return 0
}

// ranks returns the rank of each segment of a path, or nil if the path does not match the
// route. Either can lack a slash at the end.
func ranks(declared, segments []string) (ranks []byte) {
	for i, segment := range segments {
		switch {
		case i < len(declared) && rank(declared[i], segment) > 0:
			ranks = append(ranks, rank(declared[i], segment))
		case i == len(declared) && i == len(segments)-1 && segment == "":
			return append(ranks, 2)
		case i < len(declared) && declared[i] == "*":
			return append(ranks, 1)
		default:
			return nil
		}
	}
	switch rest := declared[len(segments):]; {
	case len(rest) == 0:
		return append(ranks, 2)
	case len(rest) == 1 && rest[0] == "":
		return append(ranks, 1)
	}
	return nil
}

// slowFind compares all routes. The best match has the highest rank at the first difference.
func slowFind(p *Policy, method string, segments []string) *Route {
	var best *Route
	var bestRanks []byte
	for _, route := range p.Routes {
		ranks := ranks(strings.Split(route.Path[1:], "/"), segments)
		if route.Method == method && ranks != nil && (best == nil || slices.Compare(ranks, bestRanks) > 0) {
			best, bestRanks = route, ranks
		}
	}
	return best
}

func TestFindEqualsSlowFind(t *testing.T) {
	segment := rapid.SampledFrom([]string{"a", "b", "c", ":p", ":p", "*", ""})
	rapid.Check(t, func(t *rapid.T) {
		var names []string
		shapes := map[string]bool{}
		for _, segments := range rapid.SliceOfN(rapid.SliceOfN(segment, 1, 4), 1, 12).Draw(t, "routes") {
			shape := strings.Join(segments, "/")
			before := segments[:len(segments)-1]
			if shapes[shape] || slices.Contains(before, "") || slices.Contains(before, "*") {
				continue // no policy has such routes
			}
			shapes[shape] = true
			for i := range segments {
				if segments[i] == ":p" {
					segments[i] += fmt.Sprint(i)
				}
			}
			names = append(names, "GET /"+strings.Join(segments, "/"))
		}
		p := routed(names...)
		p.matcher = newMatcher(nil, p.Routes)
		path := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", "d", ""}), 1, 5).Draw(t, "path")
		got, values, _ := p.matcher.find("GET", path)
		if want := slowFind(p, "GET", path); got != want {
			t.Fatalf("/%s:\n got %v\nwant %v", strings.Join(path, "/"), got, want)
		}
		if got != nil && len(values) != len(got.Params) {
			t.Fatalf("%s has the values %q", got.Name, values)
		}
	})
}

// Each spelling of a path counts against the route that some server finds for it, with the
// same value.
func TestSpellingDoesNotAvoidALimit(t *testing.T) {
	p := routed("GET /", "GET /shops/:shop_id", "GET /shops/:shop_id/orders", "GET /:any/*", "GET /shops/all/orders")
	separator := rapid.SampledFrom([]string{"/", "//", "/./", "/x/../", "/;x/", "/%2e/", "%2F", "%2f", `\`, "%5C", ";/", ";a=b/", "%3Bjsessionid=1/", "/x/..;y/"})
	character := rapid.SampledFrom([]string{"%c", "%%%x"})
	end := rapid.SampledFrom([]string{"", "/", "//", ";", ";x=1", "%3b", ".json", ".x1/", "/.", "/x/..", "?x", "/?/../.."})
	rapid.Check(t, func(t *rapid.T) {
		path := ""
		for _, segment := range []string{"shops", "42", "orders"} {
			if path == "" {
				path = rapid.SampledFrom([]string{"/", "/api/", "/V1/", "//", "/index.php/", "/../", "//host/"}).Draw(t, "start")
			} else {
				path += separator.Draw(t, "separator")
			}
			if rapid.Bool().Draw(t, "upper") {
				segment = strings.ToUpper(segment)
			}
			for _, c := range segment {
				path += fmt.Sprintf(character.Draw(t, "character"), c)
			}
		}
		path += end.Draw(t, "end")
		matches, err := p.appendMatches(nil, "GET", path)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(matches, func(f match) bool {
			return f.route != nil && f.route.Name == "GET /shops/:shop_id/orders" && f.params["shop_id"] == "42"
		}) {
			t.Fatalf("%s: %s", path, shown(matches, nil))
		}
	})
}

// FuzzFind checks that no path causes a panic, and that all parameters have values.
func FuzzFind(f *testing.F) {
	p := routed("GET /", "GET /a/:x", "GET /a/:x/b/:y", "GET /a/*", "GET /c", "HEAD /:x", "GET /api/c")
	for _, target := range []string{"/", "/a/1", "/api/v1/a/1/b/2?x", "//a/..;/%2e%2e/%2F", "/%c0%ae", "/a/..", "/..", "*", "", "/a/%", "/;/;a/.;/x"} {
		f.Add("GET", target)
		f.Add("HEAD", target)
	}
	f.Fuzz(func(t *testing.T, method, target string) {
		matches, err := p.appendMatches(nil, method, target)
		if (err != nil) != (len(matches) == 0) {
			t.Fatalf("%d routes with the error %v", len(matches), err)
		}
		for _, one := range matches {
			if one.route == nil {
				continue
			}
			for _, name := range one.route.Params {
				if one.params[name] == "" {
					t.Fatalf("%s has no value for %s", one.route.Name, name)
				}
			}
		}
	})
}
