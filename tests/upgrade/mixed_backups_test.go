package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// backUpMixedCluster starts blocks in a cluster with a node of each version. Each node then writes a backup, which a
// new node of the other version must restore.
func backUpMixedCluster(t *testing.T, old, current version) {
	const keys = 30 // each node holds about half of them
	policy := absolute(t, old.testdata(".yaml"))
	weir := func(f *fleet, node int, v version, args ...string) string {
		return outputIn(t, ".", v.binary, append(args, "--timeout", "1m", "--admin", f.Net.At(node, 8081))...)
	}
	expect := func(f *fleet, node int, request, want string) {
		t.Helper()
		c := nodetest.NewClient(t, f.Net.At(node, 8080))
		for key := range keys {
			got := c.Decide(fmt.Sprintf(`{%s,"params":{"org":"%d"}}`, request, key))
			if !strings.Contains(got, want) {
				t.Fatalf("%s, key %d: got %s, want %s", request, key, got, want)
			}
		}
	}

	// The bucket login has one unit left after a refused cost of 2, so only a block refuses the next take.
	const one, two = `"buckets":["login"],"cost":1`, `"buckets":["login"],"cost":2`
	versions := []version{old, current}
	mixed := newFleet(t, 0, "--policy", policy)
	for i, v := range versions {
		mixed.Binary = v.binary
		mixed.Start(i + 1)
	}
	mixed.AwaitAgreement(2, 1, 2)
	expect(mixed, 1, one, `{"allowed":true`)
	expect(mixed, 2, two, `{"allowed":false`)
	expect(mixed, 1, one, `{"allowed":false`)
	weir(mixed, 1, old, "override", "set", "--param", "org=acme", "--flag", "PRO", "--reason", "contract 17")
	history := weir(mixed, 1, old, "history", "--param", "org=acme")

	for i, writer := range versions {
		file := filepath.Join(t.TempDir(), "weir.backup")
		weir(mixed, i+1, writer, "backup", file)
		reader := versions[1-i]
		f := newFleet(t, 0, "--policy", policy)
		f.Binary = reader.binary
		f.Start(1)
		weir(f, 1, reader, "restore", file)
		expect(f, 1, one, `{"allowed":false`)
		same(t, "the history in a backup of "+writer.name, weir(f, 1, old, "history", "--param", "org=acme"), history)
	}
}

// compareSupportAnswers compares the fields of answers about block_for, refusals of a bucket, the history and previews.
func compareSupportAnswers(t *testing.T, old, current version) {
	const (
		acme   = `"params":{"org":"acme"}`
		login  = `{"buckets":["login"],"cost":2,` + acme + `}`
		checks = `{"checks":[{"key":"k","limit":1,"window":"1d","block_for":["2d","3d"]}]}`
	)
	policy := nodetest.ReadFile(t, old.testdata(".yaml"))
	preview := fmt.Sprintf(`{"file":"limits.yaml","policy":%q}`, strings.Replace(policy, "PRO:", "TEAM:", 1))
	answers := func(v version) surface {
		f := newFleet(t, 0)
		v.startAlone(f, policy)
		return surfaceOf(f, [][2]string{
			{":8081/v1/overrides", fmt.Sprintf(`{%s,"flags":["PRO"],"billing_day":%d,"reason":"r"}`, acme, distantDay())},
			{":8080/v1/decide", `{"route":"POST /chat","cost":3000,` + acme + `}`},
			{":8081/v1/decide?by=ann&reason=r", `{"buckets":["monthly"],"action":"refund","cost":5,` + acme + `}`},
			{":8081/v1/overrides?dry_run=true", `[{` + acme + `,"limits":{"monthly":1}}]`},
			{":8081/v1/policy/preview", preview},
			{":8081/v1/history?param=org=acme"},
			{":8080/v1/decide", login},
			{":8080/v1/decide", login},
			{":8080/v1/check", checks},
			{":8080/v1/check", checks},
			{":8081/v1/inspect", login},
			{":8081/v1/why", "{" + acme + "}"},
			{":8081/v1/usage?param=org=acme"},
			{":8081/v1/session"},
			{":8081/v1/routes"},
			{":8081/v1/cluster"},
		})
	}
	expectSubset(t, answers(old), answers(current))
}
