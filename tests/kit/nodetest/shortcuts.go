package nodetest

import (
	"testing"

	"weir/node/daemon"
	"weir/policy/file"
	"weir/tests/kit/testclock"
)

// One starts a node with the default policy and a stopped clock.
func One(t *testing.T) *Cluster {
	t.Helper()
	return Start(t, 1, DefaultPolicy(t), testclock.New())
}

// OneBy is like One, with another policy.
func OneBy(t *testing.T, rules string) *Cluster {
	t.Helper()
	return Start(t, 1, ParsePolicy(t, rules), testclock.New())
}

// Three starts three nodes, each of which owns a third of the buckets. The client sends each call
// to the next one, because all give the same answers.
func Three(t *testing.T) *Cluster {
	t.Helper()
	return Start(t, 3, DefaultPolicy(t), testclock.New(), Exact)
}

// Exact turns off replicas. A replica that took over from a slow node could miss its latest units.
func Exact(c *daemon.Config) { c.Replicas = 0 }

// OneForEnvoy starts a node that answers Envoy's protocol, with the rules of docs/envoy.md.
func OneForEnvoy(t *testing.T, change ...func(*daemon.Config)) *Cluster {
	t.Helper()
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	shop := Block(t, root+"/docs/envoy.md", "shop.yaml")
	rules, warnings, err := file.ParseDomains(DefaultPolicy(t), map[string][]byte{"shop.yaml": []byte(shop)})
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
	}
	return Start(t, 1, rules, testclock.New(), append(change, func(c *daemon.Config) { c.Envoy = "127.0.0.1:0" })...)
}

// Same fails the test if the values differ.
func Same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}
