package httpfront

import (
	"strings"
	"testing"

	"weir/httpfront/internal/server"
)

func TestBlockCoversAllSpellingsOfACaller(t *testing.T) {
	n := start(t, setup{rules: oneBucket})
	for _, c := range []struct{ blocked, same, other string }{
		{`"ip":"192.0.2.1:80"`, `"ip":"[::ffff:192.0.2.1]:443"`, `"ip":"192.0.2.2:80"`},
		{`"account":"9007199254740993"`, `"account":9007199254740993`, `"account":9007199254740992`},
	} {
		same(t, "block", n.sendAs("POST", n.admin+"/v1/block", `{"for":"1h","caller":{`+c.blocked+`}}`, "Content-Type", "application/json").Status, 200)
		for caller, want := range map[string]string{c.same: `{"allowed":false,"reason":"blocked"`, c.other: `{"allowed":true`} {
			got := n.front.decide(&server.Request{Context: t.Context(), Body: []byte("\ufeff" + `{"route":"GET /plain","caller":{` + caller + `}}`)})
			if !strings.HasPrefix(string(got.Body), want) {
				t.Errorf("%s: got %s, want %s", caller, got.Body, want)
			}
		}
	}
}

func TestWhyIgnoresPorts(t *testing.T) {
	n := start(t, setup{rules: "version: 1\nbuckets: {plain: {limit: 1, window: 1h}}\nroutes: {GET /plain: [plain]}\n"})
	for _, ip := range []string{"[2001:db8::1]:1", "[2001:db8::1]:2", "[2001:db8::1]:3", "2001:db8::1"} {
		n.decide(`{"route":"GET /plain","caller":{"ip":"` + ip + `"}}`)
	}
	if got := n.why(`"ip":"[2001:db8::1]:4"`); !strings.Contains(got, `"ip":"2001:db8::1","count":3,`) {
		t.Errorf("want one row of 3 refusals: %s", got)
	}
}
