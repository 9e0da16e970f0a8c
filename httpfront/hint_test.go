package httpfront

import "testing"

func TestSingleForwardedRequestNamesItsOwner(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, _ := w.pair(oneBucket)
		near, far := plainOf(n1.account("n1"), ""), plainOf(n1.account("n2"), "")
		for body, want := range map[string]string{near: "", far: "n1 n2", "[" + far + "]": "n1 n2", "[" + far + "," + far + "]": ""} {
			same(t, body, n1.send("POST", n1.api+"/v1/decide", body).Header.Get("Weir-Hop"), want)
		}
	})
}
