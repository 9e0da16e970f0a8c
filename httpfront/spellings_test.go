package httpfront

import (
	"strings"
	"testing"

	"weir/httpfront/internal/server"
)

const emptyRules = `version: 1
buckets: {b: {limit: 9, period: month, key: []}}
routes: {GET /b: [b]}
`

// PHP writes an empty map as [], Lua an empty list as {}, and generated clients send the lists that a program has not set.
func TestEmptyCollectionsMayHaveEitherBracket(t *testing.T) {
	n := newFront(t, setup{Rules: emptyRules})
	n.Open()
	decide := func(body string) string {
		return string(n.Front.(*Front).decide(&server.Request{Context: t.Context(), Body: []byte(body)}).Body)
	}
	const (
		route  = `"route":"GET /b",`
		charge = route + `"action":"charge",`
		refund = route + `"action":"refund",`

		spent, unchanged, refunded = `"used":3`, `"used":2`, `"used":1`
	)
	for _, c := range []struct{ fields, used, detail string }{
		{route + `"params":[]`, spent, ""},
		{route + `"limits" : [ ]`, spent, ""},
		{route + `"costs":[]`, spent, ""},
		{route + `"caller":[]`, spent, ""},
		{route + `"caller":{"flags":{}}`, spent, ""},
		{route + `"when":{},"receipts":{}`, spent, ""},
		{route + `"buckets":[]`, spent, ""},
		{`"method":"GET","path":"/b","buckets":{}`, spent, ""},
		{route + `"undo":[]`, spent, ""},
		{charge + `"undo":[],"buckets":[]`, spent, ""},
		{charge + `"undo":{}`, spent, ""},
		{refund + `"buckets":[]`, refunded, ""},
		{refund + `"costs":{}`, unchanged, ""},
		{refund + `"costs":[]`, unchanged, ""},

		{refund + `"undo":[]`, unchanged, "name at least one bucket"},
		{refund + `"undo":{}`, unchanged, "name at least one bucket"},
		{`"buckets":{}`, unchanged, "name at least one bucket"},
		{route + `"params":["a"]`, unchanged, "an object is wanted, not an array"},
		{route + `"costs":[[]]`, unchanged, "an object is wanted, not an array"},
		{route + `"when":{"0":"a"}`, unchanged, "an array is wanted, not an object"},
		{route + `"params":{"a":[]}`, unchanged, "a string is wanted, not an array"},
	} {
		for _, form := range []string{`{…}`, `[{…}]`, `{…,"email":null}`} { // only the strict reader reads null
			decide(`[{"buckets":["b"],"action":"reset"},{"route":"GET /b"},{"route":"GET /b"}]`)
			body := strings.Replace(form, "…", c.fields, 1)
			_, detail, _ := strings.Cut(decide(body), `"detail":"`)
			detail, _, _ = strings.Cut(detail, `"`)
			same(t, body, detail, c.detail)
			if got := decide(`{` + route + `"action":"peek"}`); !strings.Contains(got, c.used) {
				t.Errorf("after %s: got %s, want %s", body, got, c.used)
			}
		}
	}
}

func TestBlockCoversAllSpellingsOfACaller(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	for _, c := range []struct{ blocked, same, other string }{
		{`"ip":"192.0.2.1:80"`, `"ip":"[::ffff:192.0.2.1]:443"`, `"ip":"192.0.2.2:80"`},
		{`"account":"9007199254740993"`, `"account":9007199254740993`, `"account":9007199254740992`},
	} {
		same(t, "block", n.SendAs("POST", n.Admin+"/v1/block", `{"for":"1h","caller":{`+c.blocked+`}}`, "Content-Type", "application/json").Status, 200)
		for caller, want := range map[string]string{c.same: `{"allowed":false,"reason":"blocked"`, c.other: `{"allowed":true`} {
			got := n.Front.(*Front).decide(&server.Request{Context: t.Context(), Body: []byte("\ufeff" + `{"route":"GET /plain","caller":{` + caller + `}}`)})
			if !strings.HasPrefix(string(got.Body), want) {
				t.Errorf("%s: got %s, want %s", caller, got.Body, want)
			}
		}
	}
}
