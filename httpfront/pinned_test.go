package httpfront

import (
	"testing"

	"weir/httpfront/internal/server"
	"weir/tests/kit/pin"
)

func TestRelayedCallNeverChanges(t *testing.T) {
	const call = "h.x-a=%FF&h.x-a=b&method=PUT&namespace=shop&param=%2Fx&peer=192.0.2.1&q.refusal=403"
	const answer = `{"Status":429,"ContentType":"a","Headers":[{"Name":"b","Value":"c"}],"Body":"ZA=="}`
	pin.Query(t, forwardAuthQuery, "forward-auth", call, answer)
	pin.Query(t, forwardAuthQuery, "forward-auth", call, "null")
	copied, _ := server.DecodeCopy(call)
	r := copied.Request(t.Context())
	pin.Equal(t, "the request", [...]string{r.Header("X-A"), r.Method, r.Namespace, r.Param, r.Peer().String(), r.Query("refusal")},
		[...]string{"\xff", "PUT", "shop", "/x", "192.0.2.1", "403"})
}
