package httpfront

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"weir/cluster"
	"weir/ring"
)

// If the owner answers, nothing is degraded. The counters show where each group was decided.
func TestOwnerElsewhereAnswers(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, _ := w.WithoutReplica(callerAndEmail("deny"))
		near, far, farMail := n.Account("n1"), n.Account("n2"), emailOwnedBy(n, "n2")
		const allowed = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[` + callerBuckets + `]}`
		same(t, "elsewhere", n.Decide(plainOf(far, "")), allowed)
		same(t, "here", n.Decide(plainOf(near, "")), allowed)
		same(t, "both", n.Decide(mailOf(near, farMail)),
			`{"allowed":true,"headers":{`+plainHeaders+`},"effects":[],"degraded":false,"buckets":[`+callerBuckets+`,`+emailBucket+`]}`)
		same(t, "degraded", degradedAt(n), "")
		metrics := n.Send("GET", n.Admin+"/metrics", "").Body
		for _, want := range []string{`weir_calls_total{path="local"} 2`, `weir_calls_total{path="forwarded"} 2`} {
			if !strings.Contains(metrics, want+"\n") {
				t.Errorf("%s is missing", want)
			}
		}
	})
}

func TestSilentOwnerCountsAsTimeout(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, _ := w.WithoutReplica(callerAndEmail("deny"))
		w.Net.Cut("n1", "n2")
		defer w.Net.Heal("n1", "n2")
		same(t, "answer", n.Decide(plainOf(n.Account("n2"), "")), denied)
		same(t, "counted", degradedAt(n), "timeout=1")
	})
}

// The owner runs, but in its view another member, which n1 does not know, owns the partition.
func TestOwnerThatDisagreesCountsAsNotOwner(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.Start(setup{Rules: callerAndEmail("deny"), Members: []ring.Member{member("n1", ring.Active), member("n2", ring.Active)}})
		w.Start(setup{Name: "n2", Rules: callerAndEmail("deny"), Members: []ring.Member{member("n3", ring.Active)}})
		same(t, "answer", n.Decide(plainOf(n.Account("n2"), "")), denied)
		same(t, "counted", degradedAt(n), "not_owner=1")
	})
}

func TestTooManyCallsCountAsOverloaded(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n := w.Together(setup{Rules: callerAndEmail("deny"), Change: func(c *cluster.Config) { c.RPC.MaxInFlight = 1 }}, "n1", "n2")[0]
		far := n.Account("n2")
		var first sync.WaitGroup
		first.Go(func() {
			same(t, "who came first", n.Decide(plainOf(far, "")), `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[`+callerBuckets+`]}`)
		})
		synctest.Wait() // until the call is on its way
		same(t, "meanwhile", n.Decide(plainOf(far, "")), denied)
		first.Wait()
		same(t, "counted", degradedAt(n), "overloaded=1")
	})
}

// Each element of an array has its own degraded flag.
func TestArrayElementsAreDegradedAlone(t *testing.T) {
	for onUnreachable, far := range map[string]string{
		"deny":  denied,
		"allow": waved,
		"local": `{"allowed":true,"headers":{},"effects":[],"degraded":true,"buckets":[` + callerBuckets + `]}`,
	} {
		virtually(t, func(t *testing.T, w *world) {
			n := w.Widowed(callerAndEmail(onUnreachable))
			same(t, onUnreachable, n.Decide("["+plainOf(n.Account("n2"), "")+",{},"+plainOf(n.Account("n1"), "")+"]"),
				"["+far+`,{"error":{"type":"about:blank","title":"Bad Request","status":400,"detail":"give a route, or buckets","field":"route"}},`+
					`{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[`+callerBuckets+`]}]`)
			same(t, onUnreachable, degradedAt(n), "unavailable=1")
		})
	}
}
