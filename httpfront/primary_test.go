package httpfront

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"weir/cluster"
	"weir/internal/overview"
)

// withPrimary starts n1 and n2, each with its --primary.
func (w *world) withPrimary(rules string, flags map[string]string) (n1, n2 *node) {
	nodes := w.together(setup{rules: rules, change: func(c *cluster.Config) {
		c.Replicas = 1
		c.RPC.Primary = flags[c.RPC.Self.Name]
	}}, "n1", "n2")
	time.Sleep(200 * time.Millisecond)
	return nodes[0], nodes[1]
}

func TestPrimaryAnnouncesItselfUntilItDrains(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.withPrimary(oneBucket, map[string]string{"n1": "n1", "n2": "n1"})
		const check = `{"checks":[{"key":"a","limit":5,"window":"5s"}]}`
		one := plainOf("7", "")
		calls := []struct{ path, body, atOther string }{
			{"/v1/decide", one, "n2 n1"},
			{"/v1/decide", "[" + one + "," + one + "]", ""},
			{"/v1/check", check, ""},
			{"/v1/check", "[" + check + "]", ""},
			{"/v1/allowances/any", "[{}]", ""},
			{"/v1/ping", "{}", ""},
		}
		hint := func(n *node, path, body string) string {
			return n.send("POST", n.api+path, body).Header.Get("Weir-Hop")
		}
		for _, c := range calls {
			same(t, "the primary: "+c.body, hint(n1, c.path, c.body), "n1 n1")
			same(t, "the other: "+c.body, hint(n2, c.path, c.body), c.atOther)
		}
		same(t, "an error", hint(n1, "/v1/decide", "{}"), "")
		n1.front.Drain()
		for _, c := range calls {
			same(t, "draining: "+c.body, hint(n1, c.path, c.body), "")
		}
	})
}

func TestClusterSaysWhyItLacksTheWantedPrimary(t *testing.T) {
	const inRing = "[{no_primary The nodes divide the partitions in a ring, because "
	for _, c := range []struct{ n1, n2, primary, notes string }{
		{"n1", "n1", "n1", "[]"},
		{"n9", "n9", "", inRing + "the primary n9 is not an active member}]"},
		{"", "n1", "", inRing + "n1 has not named itself as the primary. Check its --primary, and that this node reaches its --rpc port}]"},
		{"n1", "n2", "n1", "[{other_primary The primary is n1, but the --primary of n2 names n2. Give all nodes the same}]"},
	} {
		virtually(t, func(t *testing.T, w *world) {
			_, n := w.withPrimary(oneBucket, map[string]string{"n1": c.n1, "n2": c.n2})
			var got overview.Cluster
			same(t, "decoding", json.Unmarshal([]byte(n.send("GET", n.admin+"/v1/cluster", "").Body), &got), nil)
			same(t, "primary", got.Primary, c.primary)
			same(t, "notes", fmt.Sprint(got.Notes), c.notes)
		})
	}
}
