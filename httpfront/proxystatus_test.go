package httpfront

import (
	"fmt"
	"net/url"
	"testing"

	"weir/httpfront/internal/server"
)

// queryHead is the head of a request that has only a query.
type queryHead struct {
	server.Head
	query url.Values
}

func (h queryHead) Query(name string) string { return h.query.Get(name) }

func TestProxiesCanTellRefusalsFromFailures(t *testing.T) {
	unready502 := queryHead{query: url.Values{"unready": {"502"}}}
	for proxy, c := range map[string]struct {
		request  server.Request
		unready  int
		refusals string
	}{
		"any":     {server.Request{Head: queryHead{}}, 503, "[401 403 500 502 503 504]"},
		"Traefik": {server.Request{Head: unready502}, 502, "[429 403 500 429 503 429]"},
		// The query is the client's here.
		"Envoy": {server.Request{Head: unready502, Param: "/x"}, 503, "[429 403 429 429 429 429]"},
	} {
		same(t, proxy+": unready", askAnotherNode(&c.request, server.NotReady()).Status, c.unready)
		var sent []int
		for _, status := range []int{401, 403, 500, 502, 503, 504} {
			a := avoidFailureStatus(&c.request, server.Answer{Status: status})
			sent = append(sent, a.Status)
			if a.Status != status {
				same(t, proxy+": headers", fmt.Sprint(a.Headers), fmt.Sprintf("[{X-Weir-Status %d}]", status))
			}
		}
		same(t, proxy+": refusals", fmt.Sprint(sent), c.refusals)
	}
}
