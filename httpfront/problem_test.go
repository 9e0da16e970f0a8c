package httpfront

import (
	"net/http"
	"strings"
	"testing"

	"weir/httpfront/internal/server"
	"weir/tests/kit/fronttest"
)

// problemText is the JSON of a problem.
type problemText struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	Field  string `json:"field"`
}

// Problems name the wrong member and the expected value.
func TestProblemsOfBadBodies(t *testing.T) {
	n := newFront(t, setup{Rules: fuzzRules})
	nested := func(depth int) string { return strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth) }
	for _, c := range []struct{ body, field, detail string }{
		// Not JSON.
		{``, "", "malformed JSON at byte 0: unexpected end"},
		{` `, "", "malformed JSON at byte 1: unexpected end"},
		{`x`, "", "malformed JSON at byte 0: invalid character 'x' at start of value"},
		{`{`, "", "malformed JSON at byte 1: unexpected end"},
		{`{"route"`, "route", "malformed JSON at byte 8: unexpected end"},
		{`{"route":`, "route", "malformed JSON at byte 9: unexpected end"},
		{`{"route":"a`, "route", "malformed JSON at byte 11: unexpected end"},
		{`{"caller":{"ip":"a"`, "caller", "malformed JSON at byte 19: unexpected end"},
		{`{"route":"a",}`, "", "malformed JSON at byte 12: invalid character ',' at start of value"},
		{`{"route" "a"}`, "route", `malformed JSON at byte 9: invalid character '"' after object name (expecting ':')`},
		{`{route:1}`, "", "malformed JSON at byte 1: invalid character 'r' at start of value"},
		{`{"route":"a"/**/}`, "", "malformed JSON at byte 12: invalid character '/' after object value (expecting ',' or '}')"},
		{`{"cost":tru}`, "cost", "malformed JSON at byte 11: invalid character '}' in literal true (expecting 'e')"},
		{" \xef\xbb\xbf{}", "", `malformed JSON at byte 1: invalid character '\ufeff' at start of value`},
		{"{\"route\":\"\x01\"}", "route", `malformed JSON at byte 10: invalid character '\x01' in string (expecting non-control character)`},
		{"{\"route\":\"\xff\"}", "route", "malformed JSON at byte 10: invalid UTF-8"},
		{"{\"params\":{\"\xff\":\"1\"}}", "params", "malformed JSON at byte 12: invalid UTF-8"},
		{`{"route":"\x"}`, "route", "malformed JSON at byte 10: invalid escape sequence `\\x` in string"},
		{`{"route":"GET /a"} x`, "", "malformed JSON at byte 19: invalid character 'x' after top-level value"},
		{`{"route":"GET /a"}{}`, "", "malformed JSON at byte 18: invalid character '{' after top-level value"},
		{`{"params":` + nested(20_000) + `}`, "params.a.a.a.a.a.a.a…", "malformed JSON at byte 50005: exceeded max depth"},

		// Other JSON than expected.
		{`null`, "route", "give a route, or buckets"},
		{`7`, "", "a JSON object is wanted, not a number"},
		{`"x"`, "", "a JSON object is wanted, not a string"},
		{`true`, "", "a JSON object is wanted, not a boolean"},
		{`{"colour":1}`, "colour", "unknown member"},
		{`{"colour":{"a":[1]}}`, "colour", "unknown member"},
		{`{"Route":"GET /a"}`, "Route", "unknown member"},
		{`{"caller":{"colour":1}}`, "caller.colour", "unknown member"},
		{`{"test":{"colour":1}}`, "test.colour", "unknown member"},
		{`{"route":"a","route":"b"}`, "route", "the member is given twice"},
		{`{"caller":{"ip":"a","ip":"b"}}`, "caller.ip", "the member is given twice"},
		{`{"params":{"a":"1","\u0061":"2"}}`, "params.a", "the member is given twice"},
		{`{"route":7}`, "route", "a string is wanted, not a number"},
		{`{"route":["GET /a"]}`, "route", "a string is wanted, not an array"},
		{`{"route":{}}`, "route", "a string is wanted, not an object"},
		{`{"route":false}`, "route", "a string is wanted, not a boolean"},
		{`{"caller":{"bot":"yes"}}`, "caller.bot", "true or false is wanted, not a string"},
		{`{"caller":{"bot":1}}`, "caller.bot", "true or false is wanted, not a number"},
		{`{"buckets":"a"}`, "buckets", "an array is wanted, not a string"},
		{`{"buckets":[` + strings.Repeat(`"a",`, 1024) + `7]}`, "buckets", "more than 1024 elements"},
		{`{"buckets":[` + strings.Repeat(`"a",`, 1023) + `"a"]}`, "buckets", "1024 buckets, at most 64"},
		{`{"caller":{"flags":[` + strings.Repeat(`"",`, 1024) + `""]}}`, "caller.flags", "more than 1024 elements"},
		{`{"buckets":["a",7]}`, "buckets[1]", "a string is wanted, not a number"},
		{`{"when":{"0":"a"}}`, "when", "an array is wanted, not an object"},
		{`{"params":["a"]}`, "params", "an object is wanted, not an array"},
		{`{"params":{"id":true}}`, "params.id", "a string is wanted, not a boolean"},
		{`{"params":{"a.b/c~d":true}}`, "params.a.b/c~d", "a string is wanted, not a boolean"},
		{`{"params":{"` + strings.Repeat("x", 600) + `":true}}`, "params…", "a string is wanted, not a boolean"},
		{`{"params":` + nested(20) + `}`, "params.a", "a string is wanted, not an object"},
		{`{"caller":["a"]}`, "caller", "an object is wanted, not an array"},
		{`{"caller":{"credential":5}}`, "caller.credential", "a string is wanted, not a number"},
		{`{"caller":{"bot":"x"}}`, "caller.bot", "true or false is wanted, not a string"},
		{`{"caller":{"flags":["x",[]]}}`, "caller.flags[1]", "a string is wanted, not an array"},
		{`{"test":5}`, "test", "an object is wanted, not a number"},
		{`{"test":{"global_limit":1.5}}`, "test.global_limit", "an integer is wanted, not 1.5"},
		{`{"test":{"global_limit":1e-3}}`, "test.global_limit", "an integer is wanted, not 1e-3"},
		{`{"test":{"global_limit":"3"}}`, "test.global_limit", "an integer is wanted, not a string"},
		{`{"test":{"global_limit":` + strings.Repeat("9", 41) + `}}`, "test.global_limit", "an integer is wanted, not a number"},

		// JSON that the policy does not know.
		{`{}`, "route", "give a route, or buckets"},
		{`{"buckets":[]}`, "buckets", "name at least one bucket"},
		{`{"route":"GET /a","buckets":["a"]}`, "buckets", "give route or buckets, not both"},
		{`{"route":"GET /\"x"}`, "route", `unknown route "GET /\"x"`},
		{`{"buckets":["nope"]}`, "buckets", `unknown bucket "nope"`},
		{`{"route":"GET /b/:id"}`, "params.id", `the bucket "b::id" needs params.id`},

		// Arrays.
		{`[`, "", "malformed JSON at byte 1: unexpected end"},
		{`[1,`, "", "malformed JSON at byte 3: unexpected end"},
		{`[1,]`, "", "malformed JSON at byte 2: invalid character ',' at start of value"},
		{`[1 2]`, "", "malformed JSON at byte 3: invalid character '2' after array element (expecting ',' or ']')"},
		{`[}`, "", "malformed JSON at byte 1: invalid character '}' at start of value"},
		{`[{"route":"GET /a"}] x`, "", "malformed JSON at byte 21: invalid character 'x' at start of value"},
		{`[{"route":"GET /a"}]]`, "", "malformed JSON at byte 20: invalid character ']' at start of value"},
		{`[{"route":"GET /a"}][]`, "", "something follows the JSON text"},
		{` [{"route":"GET /a"}] null`, "", "something follows the JSON text"},
		{`[]`, "", "an empty array asks nothing"},
		{strings.Repeat("[", 20_000), "", "malformed JSON at byte 10000: exceeded max depth"},
	} {
		a := n.Front.(*Front).decide(&server.Request{Context: t.Context(), Body: []byte(c.body)})
		p := fronttest.Parse[problemText](t, string(a.Body))
		want := problemText{"about:blank", "Bad Request", 400, c.detail, c.field}
		if a.Status != http.StatusBadRequest || p != want {
			t.Errorf("%.80q: HTTP %d\n got %+v\nwant %+v", c.body, a.Status, p, want)
		}
	}
	long := n.Front.(*Front).decide(&server.Request{Context: t.Context(), Body: []byte(elements(1001, "{}"))})
	same(t, "1,001 elements", long.Status, 413)
	same(t, "1,001 elements", string(long.Body),
		`{"type":"about:blank","title":"Request Entity Too Large","status":413,"detail":"more than 1000 requests in one array"}`)
}

// An element of an array has the same problem as a single body.
func TestProblemsOfBadElements(t *testing.T) {
	n := newFront(t, setup{Rules: fuzzRules})
	a := n.Front.(*Front).decide(&server.Request{Context: t.Context(), Body: []byte(
		"[7, {\"colour\":1}, {\"route\":\"\xff\"}, {\"mode\":1,\"mode\":1}, [], null, {\"caller\":{\"flags\":[7]},\"route\":\"GET /a\"}]")})
	same(t, "status", a.Status, 200)
	problem := func(detail, field string) string {
		text := `{"error":{"type":"about:blank","title":"Bad Request","status":400,"detail":"` + detail + `"`
		if field != "" {
			text += `,"field":"` + field + `"`
		}
		return text + "}}"
	}
	same(t, "answers", string(a.Body), "["+strings.Join([]string{
		problem("a JSON object is wanted, not a number", ""),
		problem("unknown member", "colour"),
		problem("malformed JSON at byte 10: invalid UTF-8", "route"),
		problem("a string is wanted, not a number", "mode"),
		problem("a JSON object is wanted, not an array", ""),
		problem("give a route, or buckets", "route"),
		problem("a string is wanted, not a number", "caller.flags[0]"),
	}, ",")+"]")
}

// Clients match the detail, so the hint is a field of its own.
func TestUnknownFieldHasAHint(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	const (
		flags  = `a plan is a flag; put it into the list flags`
		caller = `put it into caller, which has account, ip, and the plan in the list flags`
		checks = `put each check into the list checks`
	)
	const begins = `{"type":"about:blank","title":"Bad Request","status":400,"detail":"unknown member","field":"`
	unknown := func(field, hint string) string {
		return begins + field + `","hint":"` + hint + `"}`
	}
	callsOf(n,
		called{"decide", `{"caller":{"plan":"PRO"}}`, unknown("caller.plan", flags)},
		called{"decide", `[{"caller":{"tier":"PRO"}}]`, `[{"error":` + begins + `caller.tier"}}]`}, // see Problem.AppendJSON
		called{"decide", `{"account":"1"}`, unknown("account", caller)},
		called{"decide", `{"plan":"PRO"}`, unknown("plan", caller)},
		called{"check", `{"key":"k","limit":5,"window":"1m"}`, unknown("key", checks)},
		called{"check", `[{"limit":5,"key":"k"}]`, `[{"error":` + begins + `limit"}}]`},
		called{"decide", `{"limit":5}`, begins + `limit"}`},
		called{"check", `{"plan":"PRO"}`, begins + `plan"}`},
	)
}
