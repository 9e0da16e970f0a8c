package clients

import (
	"path/filepath"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestServletFilterAsksInTheNamespaceOfItsNodes(t *testing.T) {
	effort.Gate(t)
	needs(t, "java", "javac", "mvn")
	t.Parallel()
	const policy = `version: 1
buckets:
  user: {limit: 2, window: 365d, refund_on: [5xx]}
  one: {limit: 1, hold: 1h}
routes:
  POST /one/:kind: [user]
  GET /one/:kind: [one]
`
	folder := func(names ...string) string {
		dir := t.TempDir()
		putFile(t, filepath.Join(dir, "default.yaml"), "version: 1\n")
		for _, name := range names {
			putFile(t, filepath.Join(dir, name+".yaml"), policy)
		}
		return dir
	}
	f := newFleet(t, 0)
	f.Token = nodetest.AdminToken
	f.Args = []string{"--forward-timeout", "5s", "--tokens-file", tempFile(t, "tokens", "decide "+servletToken+"\nadmin "+f.Token+"\n")}
	f.Start(1, "--policy", folder("blog"))
	f.Start(2, "--policy", folder("blog", "shop"))
	f.AwaitAgreement(2, 1, 2)

	for _, prefix := range []string{"/ns/shop", "/ns/blog/"} { // the first node lacks the shop
		api, _ := startServlet(t, "http://"+f.Net.At(1, 8080)+prefix, "http://"+f.Net.At(2, 8080)+prefix)
		same(t, prefix+": refunded requests", api.statuses(t, "POST /one/broken", "POST /one/broken", "POST /one/broken"), "500 500 500")
		same(t, prefix+": counted requests", api.statuses(t, "POST /one/plain", "POST /one/plain", "POST /one/plain"), "200 200 429")
		same(t, prefix+": released slots", api.statuses(t, "GET /one/plain", "GET /one/plain"), "200 200")
	}
}
