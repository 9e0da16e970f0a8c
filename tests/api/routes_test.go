package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// The manual and the warning of weir policy check describe both cases.
func TestUnlistedRoutesCountApartButUnlistedPathsTogether(t *testing.T) {
	t.Parallel()
	c := oneBy(t, "version: 1\nbuckets: {b: {limit: 1, window: 1h, key: [caller, route]}}\nroutes: {'*': [b]}")
	allows := func(fields string) bool {
		return nodetest.Parse[nodetest.Decision](t, c.Decide(`{"caller":{"account":"ann"},`+fields+`}`)).Allowed
	}
	same(t, "routes", fmt.Sprint(allows(`"route":"GET /a"`), allows(`"route":"GET /b"`), allows(`"route":"GET /a"`)), "true true false")
	same(t, "paths", fmt.Sprint(allows(`"method":"GET","path":"/a"`), allows(`"method":"GET","path":"/b"`)), "true false")
}

const objectRules = `version: 1
forward_auth: {from: [127.0.0.0/8], params: {object: x-object}}
buckets:
  writes: {limit: 100, period: month, key: [params.object], report: true}
  reads: {limit: 100, period: month, key: [account]}
routes:
  GET /{object...}: [reads]
  PUT /{object...}: [writes]
  "*": []
`

// Every way in must find the same counter.
func TestRestOfPathIsAParam(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 2, nodetest.ParsePolicy(t, objectRules), testclock.New(), func(c *daemon.Config) { c.ForwardAuth = true })
	api := "http://" + c.Nodes[1].Self().HTTP
	client, err := weir.New(weir.Config{Nodes: []string{api}, WhenAway: weir.Failing, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /{object...}", func(http.ResponseWriter, *http.Request) {})
	forward := func(path, object string) {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, api+"/v1/forward-auth", nil)
		request.Close = true
		request.Header = http.Header{"X-Forwarded-Method": {"PUT"}, "X-Forwarded-Uri": {path}, "X-Forwarded-For": {"192.0.2.7"}, "X-Object": {object}}
		status, _ := nodetest.ReadAnswer(http.DefaultClient.Do(request))
		same(t, "forward-auth for "+path, status, http.StatusOK)
	}
	const sent = `"params":{"object":"a/b c.png"}}`
	for i, way := range []func(){
		func() { c.Decide(`{"method":"PUT","path":"/a/b%20c.png?x=1"}`) },
		func() { c.Decide(`{"method":"PUT","path":"/other",` + sent) },
		func() { c.Decide(`{"route":"PUT /*",` + sent) },
		func() { c.Decide(`{"route":"PUT /{object...}",` + sent) },
		func() { c.Decide(`{"route":"PUT /a/:file","params":{"file":"b c.png"}}`) },
		func() { c.Decide(`{"route":"PUT /other",` + sent) },
		func() { forward("/a/b%20c.png", "") },
		func() { forward("/other", "a/b c.png") },
		func() {
			client.Limit(mux, weir.Options{}).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("PUT", "/a/b%20c.png", nil))
		},
	} {
		way()
		same(t, fmt.Sprint("after way ", i), c.Left(`{"buckets":["writes"],`+sent), fmt.Sprint("writes=", 99-i))
	}
	same(t, "another object", c.Left(`{"method":"PUT","path":"/other"}`), "writes=100")

	const odd = `{"method":"GET","path":"/a/../b%2Fc;d","caller":{"account":"1"}}`
	c.Decide(odd)
	same(t, "a path with several rests, in a bucket that ignores them", c.Left(odd), "reads=99")

	long := strings.Repeat("x/", 200)
	forward("/"+long+"1", "")
	same(t, "a long name", c.Left(`{"method":"PUT","path":"/`+long+`1"}`), "writes=99")
	same(t, "one with another end", c.Left(`{"method":"PUT","path":"/`+long+`2"}`), "writes=100")
}
