package openapi

import (
	"fmt"
	"strings"
	"testing"

	"weir/policy/file"
)

func compare(t *testing.T, document, routes string, basePaths ...string) string {
	t.Helper()
	d, err := parse([]byte(v3 + document))
	if err != nil {
		t.Fatal(err)
	}
	r := d.Compare(policyWith(t, strings.Split(routes+",*", ",")...), Options{BasePaths: basePaths})
	namesServer := strings.Contains(r.String(), "only on another server")
	if r.Fits() != (strings.HasSuffix(r.String(), fits) && !namesServer) {
		t.Errorf("fits: %v, with the report\n%s", r.Fits(), r)
	}
	return r.String()
}

func same(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n%s\nwant\n%s", what, got, want)
	}
}

func TestCompareNamesEachServerWithoutALimit(t *testing.T) {
	const (
		paths   = "\npaths: {/login: {post: }}"
		heading = "Operations that have their limit only on another server (--base-path chooses the servers):\n"
		unknown = ", whose prefix depends on the document's URL (--base-path)\n"
		shop    = heading + "  with the prefix /shop: POST /shop/login\n"
	)
	for _, c := range []struct{ servers, routes, want string }{
		{"{url: 'https://example.com/shop'}, {url: 'http://localhost:8080'}", "POST /login", shop},
		{"{url: /}, {url: /shop}", "POST /login", shop},
		{"{url: /}, {url: /shop}", "POST /login,ANY /*", shop + "Not examined:\n" + needsBase("ANY /*", "/shop")},
		{"{url: 'https://example.com/{b}', variables: {b: {default: api, enum: [api, shop]}}}", "POST /login", shop},
		{
			"{url: 'https://example.com{b}', variables: {b: {default: '', enum: [/shop, /b]}}}", "POST /login",
			shop + "  with the prefix /b: POST /b/login\n",
		},
		{"{url: /}, {url: ./shop}", "POST /login", shop + "Not examined:\n  the server ./shop" + unknown},
		{
			"{url: /}, {url: v1.0}", "POST /login",
			heading + "  with the prefix /v1.0: POST /v1.0/login\nNot examined:\n  the server v1.0" + unknown,
		},
		{"{url: .}, {url: example.org}", "POST /login", "Not examined:\n  the server ." + unknown + "  the server example.org" + unknown},
		{"{url: 192.0.2.1/}, {url: 'example.org:80'}, {url: //example.org}", "POST /login", ""},
		{"{url: .}", "POST /login", "Not examined:\n  the server ." + unknown},
		{"{url: 'https://example.com/api/v2'}, {url: 'localhost:8080'}, {url: '/{version}'}", "POST /login", ""},
		{"{url: /}, {url: /shop}", "ANY /*", ""},
	} {
		same(t, c.servers, compare(t, "servers: ["+c.servers+"]"+paths, c.routes), falls+"0 of 1\n"+c.want+fits)
	}
	const two = "servers: [{url: .}, {url: /shop}]\npaths: {/login: {post: , put: }}"
	same(t, "one base path", compare(t, two, "ANY /login", "/"), falls+"0 of 2\n"+fits)
	same(t, "both routes", compare(t, two, "ANY /login,ANY /shop/login", "/", "/shop"), falls+"0 of 2\n"+fits)
	same(t, "two base paths", compare(t, two, "ANY /shop/login", "/", "/shop"),
		falls+"0 of 2\n"+heading+"  without a prefix: POST /login and 1 more\n"+fits)
}

func TestARouteWithoutBucketsIsNoLimitForAServer(t *testing.T) {
	d, _ := parse([]byte(v3 + "servers: [{url: /}, {url: /shop}]\npaths: {/login: {post: }, /about: {get: }}"))
	for routes, want := range map[string]string{
		"POST /login: [b], ANY /shop/*: []":                        "[{/shop POST /shop/login 0}]",
		"POST /login: [b], POST /shop/login: [b], ANY /shop/*: []": "[]",
		"ANY /shop/*: [b], ANY /*: [b]":                            "[]",
	} {
		p, _, err := file.Parse("policy", []byte("version: 1\nbuckets: {b: {limit: 1, window: 1m}}\nroutes: {"+routes+", '*': []}"))
		if err != nil {
			t.Fatal(err)
		}
		same(t, routes, fmt.Sprint(d.Compare(p, Options{}).neglected), want)
	}
}

func TestAServerMayGetTheSameLimitFromTheFallback(t *testing.T) {
	d, _ := parse([]byte(v3 + "servers: [{url: /}, {url: /shop}]\npaths: {/login: {post: }}"))
	p, _, err := file.Parse("policy", []byte("version: 1\nbuckets: {b: {limit: 1, window: 1m}}\nroutes: {ANY /shop/*: [b], '*': [b]}"))
	if err != nil {
		t.Fatal(err)
	}
	same(t, "it fits", fmt.Sprint(d.Compare(p, Options{}).Fits()), "true")
}

func TestCompareFindsAPatternBehindReferences(t *testing.T) {
	const schemas = "x-s: {Path: {pattern: '^[a-z/]+$'}, Name: {pattern: '^[a-z]+$'}, " +
		"Alias: {$ref: '#/x-s/Path'}, Loop: {allOf: [$ref: '#/x-s/Loop']}}\n"
	with := func(schema string) string {
		return compare(t, schemas+"paths: {'/files/{p}': {get: {parameters: [{in: path, name: p, schema: "+schema+"}]}}}", "GET /files/:p")
	}
	const one = falls + "0 of 1\n" + fits
	const unknown = falls + "0 of 1\nNot examined:\n  whether parameters span segments, behind references such as b.yaml#/Path\n" + fits
	inline := with("{pattern: '^[a-z/]+$'}")
	for schema, want := range map[string]string{
		"{$ref: '#/x-s/Path'}":                           inline,
		"{$ref: '#/x-s/Alias'}":                          inline,
		"{allOf: [$ref: '#/x-s/Path']}":                  inline,
		"{anyOf: [$ref: '#/x-s/Name', pattern: a/.+]}":   inline,
		"{$ref: '#/x-s/Name', pattern: '^[a-z]+/.*$'}":   inline,
		"{anyOf: [type: integer, pattern: '^a/[^/]+$']}": inline,
		"{$ref: '#/x-s/Name'}":                           one,
		"{$ref: '#/x-s/Loop'}":                           one,
		"{$ref: 'b.yaml#/Path'}":                         unknown,
	} {
		same(t, schema, with(schema), want)
	}
}

func TestACatchAllMustHaveEveryLimitOfTheOtherServers(t *testing.T) {
	const head = "version: 1\nbuckets: {b: {limit: 9, window: 1m}, login: {limit: 5, window: 1m}}\n"
	for routes, want := range map[string]string{
		"POST /login: [b, login], ANY /shop/*: [b], '*': [b]":           "[{/eu POST /eu/login 0}]",
		"POST /login: [b, login], ANY /shop/*: [b], '*': [b, login]":    "[]",
		"POST /login: [login], ANY /shop/*: [login], '*': [{login: 0}]": "[{/eu POST /eu/login 0}]",
		"POST /login: [login], ANY /shop/*: [{login: 0}], '*': [login]": "[{/shop POST /shop/login 0}]",
	} {
		p, _, err := file.Parse("policy", []byte(head+"routes: {"+routes+"}"))
		if err != nil {
			t.Fatal(err)
		}
		for _, servers := range []string{"[{url: /}, {url: /shop}, {url: /eu}]", "[{url: /eu}, {url: /shop}, {url: /}]"} {
			d, _ := parse([]byte(v3 + "servers: " + servers + "\npaths: {/login: {post: }}"))
			same(t, routes+" on "+servers, fmt.Sprint(d.Compare(p, Options{}).neglected), want)
		}
	}
}
