package admin_test

import (
	"fmt"
	"testing"
	"time"

	"weir/cluster"
	"weir/internal/records"
)

// withStall runs a test on two nodes with a forward timeout of 5 s. No message passes between them in its first 1.5 s.
func withStall(t *testing.T, test func(t *testing.T, n1, n2 *node)) {
	virtually(t, func(t *testing.T, w *world) {
		patient := setup{Rules: blockable, Change: func(c *cluster.Config) { c.ForwardTimeout = 5 * time.Second }}
		nodes := w.Together(patient, "n1", "n2")
		w.Net.Cut("n1", "n2")
		healing := time.AfterFunc(1500*time.Millisecond, func() { w.Net.Heal("n1", "n2") })
		defer healing.Stop()
		test(t, nodes[0], nodes[1])
	})
}

func TestWhyWaitsForTheForwardTimeout(t *testing.T) {
	withStall(t, func(t *testing.T, n1, _ *node) {
		same(t, "why", askWhy(n1, `"account":"1001"`), explained("", "", ""))
	})
}

func TestDismissWaitsForTheForwardTimeout(t *testing.T) {
	withStall(t, func(t *testing.T, n1, _ *node) {
		_, unreached := n1.Cluster.Dismiss(t.Context())
		same(t, "unreached", fmt.Sprint(unreached), "0")
	})
}

func TestListsWaitForNamesForTheForwardTimeout(t *testing.T) {
	withStall(t, func(t *testing.T, n1, n2 *node) {
		n2.Cluster.RecordSync().Note(records.Record{Table: records.Names, Key: "acme", Value: "1"})
		n1.Cluster.FlushNotes(t.Context())
		_, found := n1.Cluster.Records().Get(records.Names, "acme")
		same(t, "found", fmt.Sprint(found), "true")
	})
}
