package admin_test

import (
	"strings"
	"testing"
)

func TestWhyIgnoresPorts(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nbuckets: {plain: {limit: 1, window: 1h}}\nroutes: {GET /plain: [plain]}\n"})
	for _, ip := range []string{"[2001:db8::1]:1", "[2001:db8::1]:2", "[2001:db8::1]:3", "2001:db8::1"} {
		n.Decide(`{"route":"GET /plain","caller":{"ip":"` + ip + `"}}`)
	}
	if got := askWhy(n, `"ip":"[2001:db8::1]:4"`); !strings.Contains(got, `"ip":"2001:db8::1","count":3,`) {
		t.Errorf("want one row of 3 refusals: %s", got)
	}
}
