package cli

import (
	"strings"
	"testing"
)

func TestBasePathAndIgnoreSettleACheck(t *testing.T) {
	t.Parallel()
	api := writeTemp(t, "openapi: 3.1.0\nservers: [{url: /shop}]\npaths: {/search: {get: }}")
	const fits = "0 of 1\nRoutes that match no operation: 0\n"
	for _, c := range []struct {
		routes, flags string
		status        int
		want          string
	}{
		{"GET /search", "--base-path=/", exitOK, fits},
		{"GET /shop/search", "--base-path=/shop/", exitOK, fits},
		{"GET /a/search,GET /b/search", "--base-path=/a,--base-path=/b", exitOK, fits},
		{"GET /shop/search", "--base-path=/", exitFailed, "GET /shop/search; the nearest is GET /search\n"},
		{"GET /search", "--base-path=/shop", exitFailed, "is GET /shop/search, so set strip_prefixes: [/shop, /api, /v<digits>]\n"},
		{"GET /search", "--base-path=shop", exitUsage, `"shop" is no path`},
		{"GET /search,OPTIONS /*,GET /ws/{room}", "--base-path=/,--ignore=OPTIONS /*,--ignore=GET /ws/{room}", exitOK, fits},
		{"OPTIONS /*,GET /ws/{room}", "--ignore=GET /ws/:room", exitFailed, "no operation: 1\n  OPTIONS /*; documents seldom list OPTIONS, so check the path and give --ignore 'OPTIONS /*'\n"},
		{"GET /search", "--ignore=GET /ws", exitUsage, `the policy has no route "GET /ws"`},
		{"GET /search", "--openapi=,--base-path=/", exitUsage, "need --openapi"},
	} {
		rules := writeTemp(t, "version: 1\nroutes: {'"+strings.ReplaceAll(c.routes, ",", "': [], '")+"': []}")
		status, stdout, stderr := command(append([]string{"policy", "check", rules, "--openapi", api}, strings.Split(c.flags, ",")...)...)
		if status != c.status || !strings.Contains(stdout+stderr, c.want) {
			t.Errorf("%s with %s: status %d\n%s%swant %d and %s", c.routes, c.flags, status, stdout, stderr, c.status, c.want)
		}
	}
}

func TestCheckFailsIfARouteMatchesNoOperation(t *testing.T) {
	t.Parallel()
	rules := writeTemp(t, "version: 1\nroutes: {GET /a: []}")
	for document, want := range map[string]int{
		"\ufeffopenapi: 3.0.3\r\npaths: {/a: {get: {}}}\r\n": exitOK,
		"openapi: 3.0.3\npaths: {/b: {get: {}}}":             exitFailed,
		"version: 1":                                         exitUsage,
	} {
		if status, _, stderr := command("policy", "check", "--openapi", writeTemp(t, document), rules); status != want {
			t.Errorf("%q: status %d, want %d: %s", document, status, want, stderr)
		}
	}
}
