package httpfront

import (
	"strings"
	"testing"

	"weir/policy"
)

func TestSingleForwardedRequestNamesItsOwner(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, _ := w.Pair(oneBucket)
		near, far := plainOf(n1.Account("n1"), ""), plainOf(n1.Account("n2"), "")
		for body, want := range map[string]string{near: "", far: "n1 n2", "[" + far + "]": "n1 n2", "[" + far + "," + far + "]": ""} {
			same(t, body, n1.Send("POST", n1.API+"/v1/decide", body).Header.Get("Weir-Hop"), want)
		}
	})
}

func TestSingleRequestNamesTheOwnerOfItsSharedBucket(t *testing.T) {
	const rules = `version: 1
buckets:
  plain: {limit: 9, window: 10s}
  own: {limit: 9, window: 10s, key: [params.org, caller]}
  org: {limit: 9, period: day, key: [params.org]}
routes: {GET /plain: [plain, own], GET /shared: [plain, own, org]}
`
	virtually(t, func(t *testing.T, w *world) {
		n1, _ := w.Pair(rules)
		shared := func(body string) string { return n1.Send("POST", n1.API+"/v1/decide", body).Header.Get("Weir-Shared") }
		for _, owner := range []string{"n1", "n2"} {
			org := n1.Find(func(name string) bool {
				return n1.Owner(policy.Request{Route: "GET /shared", Params: policy.Params{"org": name}, Caller: policy.Caller{Account: "7"}}) == owner
			})
			body := `{"route":"GET /shared","params":{"org":"` + org + `"},"caller":{"account":"7"}}`
			same(t, "one request", shared(body), "n1 "+owner)
			same(t, "two requests", shared("["+body+","+body+"]"), "")
			same(t, "only buckets of the caller", shared(strings.Replace(body, "/shared", "/plain", 1)), "")
		}
	})
}
