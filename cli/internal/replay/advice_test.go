package replay

import (
	"strings"
	"testing"
)

// proposal returns the flag for the path in the advice for a log, and what follows the flags.
// Each of its lines has a time, a method, an address and the given fields.
func proposal(t *testing.T, fields ...string) string {
	var log string
	for _, f := range fields {
		log += `{"when_at":1767225600,"verb":"GET","peer":"::1",` + f + "}\n"
	}
	_, text, _ := strings.Cut(summary(oneBucket(t, "limit: 1, window: 1m"), log), "--path-field ")
	return strings.NewReplacer(" --address-field peer", "", "\nWith these, the line is:", ":", " from ::1 at 2026-01-01 00:00:00 UTC", "").Replace(text)
}

func other(field, path string) string {
	return "\nThe field " + field + " has another path, " + path + "; choose the one that weir will be asked about"
}

func TestProposesThePathThatTheClientSent(t *testing.T) {
	for fields, want := range map[string]string{
		`"uri":"/index.php","request_uri":"/a?key=1"`:                "request_uri: GET /a" + other("uri", "/index.php"),
		`"uri":"/index.php","request":"GET /a HTTP/1.1"`:             "request: GET /a" + other("uri", "/index.php"),
		`"requestUri":"/b","originalRequestUriWithArgs":"/a"`:        "originalRequestUriWithArgs: GET /a" + other("requestUri", "/b"),
		`"req":{"url":"/b?key=1","originalUrl":"/a/b"}`:              "req.originalUrl: GET /a/b" + other("req.url", "/b"),
		`"url":{"path":"/b","original":"/a"}`:                        "url.original: GET /a" + other("url.path", "/b"),
		`"upstream_uri":"/b","path":"/a"`:                            "path: GET /a" + other("upstream_uri", "/b"),
		`"rewritten_uri":"/b","path":"/a"`:                           "path: GET /a" + other("rewritten_uri", "/b"),
		`"resourcePath":"/{proxy+}","path":"/a"`:                     "path: GET /a" + other("resourcePath", "/{proxy+}"),
		`"uri":"/a/:id","url":"http://[::1]/a/7?next=/:x"`:           "url: GET /a/7" + other("uri", "/a/:id"),
		`"request_path":"/a/<int:id>","target":"/a/7"`:               "target: GET /a/7" + other("request_path", "/a/<int:id>"),
		`"uri":"/a","request_uri":"/a?b","url":"http://a.test/a"`:    "request_uri: GET /a",
		`"req":{"callback":"https://b.test/a"},"path":"/a"`:          "path: GET /a",
		`"uri":"/a","request_uri":"/a","url":"http://a.test/\u202e"`: "request_uri: GET /a" + other("url", `"/\u202e"`),
		`"path":"/a/[id]"`:    "FIELD",
		`"upstream_uri":"/b"`: "FIELD",
	} {
		same(t, proposal(t, fields), want)
	}
}

func TestAdviceShowsALineInWhichThePathsDiffer(t *testing.T) {
	same(t, proposal(t, `"handlerPath":"/a","path":"/a"`, `"handlerPath":"/b/*","path":"/b/7"`), "path: GET /b/7"+other("handlerPath", "/b/*"))
}

func TestEitherFieldMayBeTheRequestLine(t *testing.T) {
	const line = `{"ts":1767225600,"verb":"GET","request":"GET /a HTTP/1.1","uri":"/a"}`
	for _, f := range []Format{{Method: "verb", Path: "request"}, {Method: "request", Path: "uri"}} {
		same(t, show(newParser(f).parse([]byte(line))), "0s GET /a <> <>")
	}
}

func TestEnvoysOriginalPathWins(t *testing.T) {
	const line = `{"start_time":"2026-01-01T00:00:00Z","method":"GET","path":"/b","x-envoy-origin-path":"/a"}`
	same(t, show(newParser(Format{}).parse([]byte(line))), "0s GET /a <> <>")
}
