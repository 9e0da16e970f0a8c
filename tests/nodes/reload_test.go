package nodes

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node"
	"weir/node/daemon"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// The nodes change the limit one after the other.
func TestReloadKeepsTheUsedShareOfBuckets(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "policy.yaml")
	write := func(limit string) string {
		t.Helper()
		text := "version: 1\nbuckets:\n  \"item::id\": {limit: " + limit + ", window: 10h, exempt_from_global: true}\nroutes: {\"GET /items/:id\": [\"item::id\"]}\n"
		if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(file+".new", file); err != nil {
			t.Fatal(err)
		}
		return text
	}
	c := nodetest.Start(t, 3, nodetest.ParsePolicy(t, write("60")), testclock.New(), func(c *daemon.Config) { c.PolicyFile = file })
	item := func(id string) string {
		return `{"route":"GET /items/:id","params":{"id":"` + id + `"},"caller":{"account":"1"}}`
	}
	c.DecideMany(60, item("exhausted"))
	c.DecideMany(30, item("half"))
	expect := func(when string) {
		t.Helper()
		for range c.Nodes { // each call goes to another node
			requests := "[" + item("exhausted") + "," + strings.ReplaceAll(item("half")+","+item("idle"), "}}", `},"action":"peek"}`) + "]"
			got, limit := "", int64(0)
			for _, a := range nodetest.Parse[[]nodetest.Decision](t, c.Decide(requests)) {
				limit = a.Buckets[0].Limit
				got += fmt.Sprintf("%t %d, ", a.Allowed, a.Buckets[0].Remaining)
			}
			same(t, when, got, fmt.Sprintf("false 0, true %d, true %d, ", limit/2, limit))
		}
	}
	expect("at first")
	for _, change := range []struct {
		limit  string
		reload func(*node.Node)
	}{
		{"6", func(n *node.Node) { n.Reload() }},
		{"120", func(n *node.Node) {
			if status, answer := nodetest.ReadAnswer(c.HTTP.Post("http://"+n.Self().Admin+"/v1/policy/reload", "application/json", nil)); status != http.StatusOK {
				t.Errorf("POST /v1/policy/reload: %d %s", status, answer)
			}
		}},
		{"60", func(n *node.Node) {}}, // the nodes notice by themselves that the file has changed
	} {
		hash := nodetest.ParsePolicy(t, write(change.limit)).Hash()
		for i, n := range c.Nodes {
			change.reload(n)
			expect(fmt.Sprintf("limit %s on %d nodes", change.limit, i+1))
		}
		for _, n := range c.Nodes {
			nodetest.Eventually(t, "the node has the new policy", func() bool { return n.Self().Policy == hash })
		}
		expect("limit " + change.limit)
	}

	write("many")
	for _, n := range c.Nodes {
		n.Reload()
		if _, shown := nodetest.Get(t, "http://"+n.Self().Admin+"/v1/cluster"); !strings.Contains(shown, `fixed: `+file+`:3: `) {
			t.Errorf("/v1/cluster does not say what is wrong with the policy: %s", shown)
		}
	}
	expect("after an invalid policy")
}
