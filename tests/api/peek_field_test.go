package api

import (
	"fmt"
	"strings"
	"testing"
)

// A node that ignored the field would spend a unit for a caller who wants only to look.
func TestFieldPeekIsRejectedAndSpendsNothing(t *testing.T) {
	t.Parallel()
	c := oneBy(t, "version: 1\nbuckets: {b: {limit: 5, window: 1h}}\n")
	const (
		unknown = `{"type":"about:blank","title":"Bad Request","status":400,"detail":"unknown member","field":"peek"`
		alone   = `400 ` + unknown + `,"hint":"set action to peek, or leave this field out for a take"}`
		inArray = `200 [{"error":` + unknown + `}}]`
		request = `{"buckets":["b"],"caller":{"account":"1"}`
	)
	for _, field := range []string{`"peek":true`, `"peek":false`, `"p\u0065ek":true`, `"action":"peek","peek":true`} {
		body := request + "," + field + "}"
		for _, call := range []struct{ port, path, body, want string }{
			{"8080", "/v1/decide", body, alone},
			{"8080", "/v1/decide", "[" + body + "]", inArray},
			{"8081", "/v1/decide", body, alone},
			{"8081", "/v1/decide", "[" + body + "]", inArray},
			{"8081", "/v1/inspect", body, alone},
		} {
			status, answer := callAs(c, call.port, call.path, call.body)
			same(t, call.port+call.path+" "+call.body, fmt.Sprint(status, " ", strings.TrimSpace(answer)), call.want)
		}
	}
	same(t, "units left", c.Left(request+"}"), "b=5")
}
