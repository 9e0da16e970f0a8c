package admin_test

import (
	"testing"

	"weir/ring"
)

func TestForgetNamesMistakes(t *testing.T) {
	n := start(t, setup{Rules: oneBucket, Members: []ring.Member{member("n1", ring.Active), member("n2", ring.Failed)}})
	bad := func(detail string) string {
		return `{"type":"about:blank","title":"Bad Request","status":400,"detail":"` + detail + `","field":"member"}`
	}
	for _, c := range []struct {
		body, want string
		status     int
	}{
		{`{"member":"gone"}`, `{"member":"gone","unreached":0}` + "\n", 200}, // the membership knows it
		{`{"member":"n1"}`, bad(`\"n1\" is active, not failed; stop the node, and it leaves by itself`), 400},
		{`{"member":"n7"}`, bad(`there is no failed member \"n7\"`), 400},
		{`{}`, bad(`missing; give the name of a failed member`), 400},
	} {
		r := n.SendAs("POST", n.Admin+"/v1/forget", c.body, "Content-Type", "application/json")
		same(t, c.body, r.Status, c.status)
		same(t, c.body, r.Body, c.want)
	}
}
