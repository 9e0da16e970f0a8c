package httpfront

import (
	"strings"
	"testing"
)

// Header, body and bucket of one refusal show one and the same number.
func TestOneNumberForADelay(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nbuckets: {odd: {limit: 7, window: 10s, scope: shared}}\nroutes: {GET /odd: [odd]}\n"})
	const request = `{"route":"GET /odd","caller":{"account":"1"}}`
	n.Decide("[" + request + "," + request + "," + request + "," + request + "," + request + "," + request + "," + request + "]")
	n.Clock.Advance(1)
	same(t, "a nanosecond later", n.Decide(request),
		`{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"2","X-RateLimit-Scope":"shared","X-RateLimit-Limit":"7","X-RateLimit-Remaining":"0",`+
			`"X-RateLimit-Reset":"1767225610","X-RateLimit-Reset-After":"10","X-RateLimit-Bucket":"990cb8ebd0afb715"},`+
			`"body":{"code":"RATE_LIMITED","message":"`+english+`","global":false,"retry_after":1.429},"effects":[],"degraded":false,`+
			`"buckets":[{"bucket":"odd","allowed":false,"limit":7,"remaining":0,"retry_after":1.429,"reset_after":10}]}`)
	n.Clock.Advance(1_428_571_426)
	if a := n.Decide(request); !strings.HasPrefix(a, `{"allowed":false,`) {
		t.Errorf("a nanosecond early: %s", a)
	}
	n.Clock.Advance(1)
	if a := n.Decide(request); !strings.HasPrefix(a, `{"allowed":true,`) {
		t.Errorf("after the exact delay: %s", a)
	}
}
