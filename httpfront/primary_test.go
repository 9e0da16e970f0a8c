package httpfront

import "testing"

func TestPrimaryAnnouncesItselfUntilItDrains(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.WithPrimary(oneBucket, map[string]string{"n1": "n1", "n2": "n1"})
		const check = `{"checks":[{"key":"a","limit":5,"window":"5s"}]}`
		one := plainOf("7", "")
		calls := []struct{ path, body, atOther string }{
			{"/v1/decide", one, "n2 n1"},
			{"/v1/decide", "[" + one + "," + one + "]", ""},
			{"/v1/check", check, ""},
			{"/v1/check", "[" + check + "]", ""},
			{"/v1/allowances/any", "[{}]", ""},
			{"/v1/ping", "{}", ""},
		}
		hint := func(n *node, path, body string) string {
			return n.Send("POST", n.API+path, body).Header.Get("Weir-Hop")
		}
		for _, c := range calls {
			same(t, "the primary: "+c.body, hint(n1, c.path, c.body), "n1 n1")
			same(t, "the other: "+c.body, hint(n2, c.path, c.body), c.atOther)
		}
		same(t, "an error", hint(n1, "/v1/decide", "{}"), "")
		n1.Front.Drain()
		for _, c := range calls {
			same(t, "draining: "+c.body, hint(n1, c.path, c.body), "")
		}
	})
}
