package openapi

import (
	"strings"
	"testing"

	"weir/policy"
	"weir/policy/file"
)

func policyWith(t testing.TB, routes ...string) *policy.Policy {
	const head = "version: 1\nbuckets: {b: {limit: 1, window: 1m}, all: {limit: 9, window: 1m}}\n"
	text := strings.NewReplacer("'*': [b]", "'*': [all]", "'ANY /*': [b]", "'ANY /*': [all]").
		Replace(head + "routes: {'" + strings.Join(routes, "': [b], '") + "': [b]}")
	p, _, err := file.Parse("policy", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const (
	v3    = "openapi: 3.1.0\n"
	falls = `Operations that fall to "*": `
	fits  = "Routes that match no operation: 0\n"
)

func needsBase(route, base string) string {
	return "  the route " + route + ", which matches if weir sees paths with " + base + " (--base-path " + base + "), and limits nothing if it does not (--base-path /)\n"
}

var comparisons = []struct{ name, document, routes, want string }{
	{
		"mistakes", v3 + "servers: [{url: 'https://example.org/v1/'}]\npaths: {/recommendations: {get: }, '/playlists/{id}': {get: }, /queue: {get: , post: }}",
		"GET /recomendations,GET /playlist/:p,PUT /queue,GET /queue", `Operations that fall to nothing, as there is no "*": 3 of 4
  GET /v1/playlists/{id}
  POST /v1/queue
  GET /v1/recommendations
Routes that match no operation: 3
  GET /recomendations; the nearest is GET /v1/recommendations
  GET /playlist/:p; the nearest is GET /v1/playlists/{id}
  PUT /queue; the nearest is POST /v1/queue
`,
	},
	{
		"the matcher's rules", v3 + "paths: {/api/v2/A/: {get: }, /b.json: {put: }, '/c/{x}/d': {post: }, '/m/{n}:run': {post: }, x-y: 1}",
		"GET /a,HEAD /a,PUT /b,ANY /c/*,POST /m/{model}:run,*", falls + "0 of 4\n" + fits,
	},
	{
		"basePath", `{"swagger": "2.0", "basePath": "\/shop", "paths": {"/a": {"get": {}, "parameters": []}, "/b": {"get": {}}}}`, "GET /a,GET /shop/b,*",
		falls + "1 of 2\n  GET /shop/a\nNot examined:\n" +
			"  the route GET /a, which limits nothing if weir sees paths with /shop (--base-path /shop), and matches if it does not (--base-path /)\n" +
			needsBase("GET /shop/b", "/shop") + fits,
	},
	{
		"servers", v3 + "servers: [{url: '//{h}/{s}', variables: {s: {default: x, enum: [x, y]}}}]\n" +
			"paths: {/a: {get: }, /b: {servers: [{url: /p}], get: , put: {servers: [{url: 'localhost:80/o'}]}}}",
		"GET /x/a,GET /y/a,GET /p/b,PUT /o/b,*", falls + "0 of 3\nNot examined:\n" +
			needsBase("GET /x/a", "/x") + needsBase("GET /y/a", "/y") + needsBase("GET /p/b", "/p") + needsBase("PUT /o/b", "/o") + fits,
	},
	{
		"references", v3 + "paths: {/a: &a {get: }, /b: {$ref: '#/paths/~1a'}, /c: {<<: *a, put: }, /d: {$ref: d.yaml}, /e: {$ref: '#/paths/~1e'}}",
		"GET /a,GET /b,ANY /c,PUT /d,*", falls + `0 of 4
Not examined:
  /d, which refers to d.yaml
  /e, which refers to #/paths/~1e
  the route PUT /d, whose path is behind a reference
` + fits,
	},
	{
		"values of parameters", v3 + "paths: {'/users/{id}': {get: }, /users/search: {get: }}", "GET /users/:id,GET /users/me,GET /users/serch,*", falls + `0 of 2
Not examined:
  the route GET /users/me, which matches only some values of GET /users/{id}
Routes that match no operation: 1
  GET /users/serch; the nearest is GET /users/search
`,
	},
	{
		"parameters of a fixed form", `{"swagger": "2.0", "paths": {"/v1/{name=projects/*}:run": {"post": {}},
"/v1/{parent}/books": {"get": {"parameters": [{"in": "path", "name": "parent", "pattern": "shelves/[^/]+"}]}},
"/v1/authors/{id}/portraits": {"get": {"parameters": [{"in": "path", "name": "id", "pattern": "[^/]+"}]}}}}`,
		"GET /v1/shelves/:s/books,GET /v1/:parent/books,POST /projects/:p:run,POST /:name:run,GET /authors/:id/portraits,*", falls + `0 of 3
Routes that match no operation: 2
  GET /v1/:parent/books; the nearest is GET /v1/shelves/{parent}/books
  POST /:name:run; the nearest is POST /v1/projects/{name}:run
`,
	},
	{
		"parameters of any length", v3 + "x-p: {in: path, name: p, x-multi-segment: true}\n" +
			"paths: {'/files/{p}': {parameters: [$ref: '#/x-p'], get: , put: }, '/refs/{r=**}/log': {get: }}",
		"GET /files/*,PUT /files/:p,GET /refs/heads/:b/log,GET /refs/:r/lag,*", falls + `0 of 3
Not examined:
  PUT /files/{p...}, whose parameter can span segments
  GET /refs/{r...}/log, whose parameter can span segments
  the route PUT /files/:p, which matches PUT /files/{p...} only for values with the route's segments
  the route GET /refs/heads/:b/log, which matches GET /refs/{r...}/log only for values with the route's segments
Routes that match no operation: 1
  GET /refs/:r/lag; the nearest is GET /refs/{r...}/log
`,
	},
	{
		"extensions", v3 + "paths: {'/app/{proxy+}': {x-amazon-apigateway-any-method: }}\nx-ms-paths: {'/blobs?comp=list': {get: }}",
		"POST /app/a/b,GET /blobs,GET /ap/:a,*", falls + `0 of 0
Not examined:
  /app/{proxy...}, which uses x-amazon-apigateway-any-method
  /blobs?comp=list, which uses x-ms-paths
  the route POST /app/a/b, whose path is behind x-amazon-apigateway-any-method
  the route GET /blobs, whose path is behind x-ms-paths
Routes that match no operation: 1
  GET /ap/:a; the nearest is ANY /app/{proxy...}
`,
	},
	{
		"versions", v3 + "paths: {'/{version}': {get: }, '/{version}/users': {get: , put: , post: }}", "GET /:version,GET /users,PUT /:v/users,POST /2024/users,*", falls + `1 of 4
  POST /{version}/users
Not examined:
  the route GET /users, which matches GET /{version}/users only for a version such as v1
  the route POST /2024/users, which matches only some values of POST /{version}/users
` + fits,
	},
	{"YAML 1.2", "# API\n%YAML 1.2\n---\n" + v3 + "paths: {/a: {get: }}", "GET /a,*", falls + "0 of 1\n" + fits},
	{"control characters", v3 + `paths: {"/\e[2J": {get: }}`, "*", falls + "1 of 1\n  \"GET /\\x1b[2J\"\n" + fits},
}

func TestCompareNamesRoutesWithoutOperations(t *testing.T) {
	for _, c := range comparisons {
		d, err := parse([]byte(c.document))
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		r := d.Compare(policyWith(t, strings.Split(c.routes, ",")...), Options{})
		if r.String() != c.want || r.Fits() != strings.HasSuffix(c.want, fits) {
			t.Errorf("%s: fits: %v\n%swant\n%s", c.name, r.Fits(), r, c.want)
		}
	}
}

func TestParseRefusesOtherFiles(t *testing.T) {
	other := errOtherFile.Error()
	for text, want := range map[string]string{
		"":                         other,
		"<html>swagger: a: b":      other,
		"openapi: 4.0.0":           other,
		"{\"openapi\": \"3.0\",\n": "invalid JSON in line 2: unexpected EOF",
		v3 + "paths:\n  /a:\n    get: {}\n  /b:\n    get: {}\n   put: {}\n": "invalid YAML in line 7: did not find expected key; indent names of one mapping alike, and put text with brackets in quotes",
		v3 + "paths: {$ref: p.yml}":                                         "the document has no operations under paths; if it refers to other files, bundle them into one",
	} {
		if _, err := parse([]byte(text)); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func FuzzCompare(f *testing.F) {
	for _, c := range comparisons {
		f.Add([]byte(c.document))
	}
	p := policyWith(f, "GET /", "PUT /a/:b.json", "ANY /c/*", "GET /users/me")
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := parse(text)
		if err != nil {
			return
		}
		if report := d.Compare(p, Options{}).String(); strings.ContainsAny(report, "\x1b\r") {
			t.Errorf("the report has a control character: %q", report)
		}
	})
}
