package admin_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"weir/httpfront/activity"
	"weir/ring"
	"weir/tests/kit/fronttest"
	"weir/tests/kit/testclock"
)

// pass moves the clocks of the nodes into the next step.
func pass(nodes ...*node) {
	for _, n := range nodes {
		n.Clock.Advance(activity.Step)
	}
}

// counts are numbers of decisions.
type counts struct{ Allowed, Refused, Degraded uint64 }

// lately returns the answer of GET /v1/activity, with the counts of its last step and the sums
// of all steps before.
func lately(n *node) (last, before counts, all activity.Activity) {
	n.T.Helper()
	r := n.Send("GET", n.Admin+"/v1/activity", "")
	same(n.T, "/v1/activity", r.Status, 200)
	a := fronttest.Parse[activity.Activity](n.T, r.Body)
	for i := range a.Allowed {
		to := &before
		if i == len(a.Allowed)-1 {
			to = &last
		}
		to.Allowed += a.Allowed[i]
		to.Refused += a.Refused[i]
		to.Degraded += a.Degraded[i]
	}
	return last, before, a
}

// Each decision counts once, whichever bucket refuses. Peeks and errors do not count.
func TestActivityCountsDecisions(t *testing.T) {
	n := start(t, setup{Rules: counted + "allowances: {greet: {r: {kind: bucket, key: account, limit: 1, window: 1h}}}\n"})
	plain := `{"route":"GET /plain","caller":{"account":"1"}}`
	for _, body := range []string{
		"[" + plain + "," + plain + "," + plain + "," + plain + "]", // two allowed, one refused by plain, one by global
		`{"route":"GET /none","caller":{"account":"1"}}`,            // allowed
		`{"route":"GET /plain"}`,                                    // 403: refused
		peek(plain), "[" + peek(plain) + "]",                        // nothing
		`[{"rout":1}]`, // nothing
	} {
		n.Decide(body)
	}
	for _, action := range []string{"take", "take", "peek", "reset"} { // allowed, refused, nothing, nothing
		same(t, action, n.Send("POST", n.API+"/v1/allowances/greet", `{"action":"`+action+`","subject":{"account":"1"}}`).Status, 200)
	}
	last, _, _ := lately(n)
	same(t, "in a step that is not over", last, counts{})
	pass(n)
	last, before, all := lately(n)
	same(t, "last step", last, counts{Allowed: 4, Refused: 4})
	same(t, "before", before, counts{})
	same(t, "end", all.End, testclock.Epoch+5)
	same(t, "members", len(all.Members), 1)
	same(t, "decided", all.Members[0].Decided, 8)
	if all.Minute.P99 == nil || *all.Minute.P99 <= 0 {
		t.Error("calls took no time")
	}
	r := n.Send("GET", n.Admin+"/v1/top", "")
	top := fronttest.Parse[activity.Top](t, r.Body)
	same(t, "callers", len(top.Callers), 1)
	same(t, "refusals of the caller", top.Callers[0].Refused, 2)
	if len(top.Callers[0].Hash) != 16 {
		t.Errorf("caller %s", top.Callers[0].Hash)
	}
	same(t, "buckets", r.Body[strings.Index(r.Body, `"buckets"`):],
		`"buckets":[{"bucket":"global","refused":1},{"bucket":"greet/r","refused":1},{"bucket":"plain","refused":1}],`+
			`"since":"2026-01-01T00:00:00Z"}`+"\n")
}

// Each node has the history of the whole cluster, also after another node has died.
func TestActivityOfCluster(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.Pair(oneBucket)
		ask := func(n *node, times int) {
			for range times {
				n.Decide(`{"route":"GET /plain","caller":{"account":"1"}}`)
			}
		}
		ask(n1, 1)
		ask(n2, 3)
		pass(n1, n2)
		for _, n := range []*node{n1, n2} {
			last, _, all := lately(n)
			same(t, "last step", last, counts{Allowed: 2, Refused: 2})
			same(t, "members", len(all.Members), 2)
			same(t, "decided by n1", all.Members[0].Decided, 1)
			same(t, "decided by n2", all.Members[1].Decided, 3)
			same(t, "missing", len(all.Missing), 0)
			top := fronttest.Parse[activity.Top](t, n.Send("GET", n.Admin+"/v1/top", "").Body)
			same(t, "callers", len(top.Callers), 1)
			same(t, "refusals of the caller", top.Callers[0].Refused, 2)
			same(t, "buckets", len(top.Buckets), 1)
			same(t, "refusals of the bucket", top.Buckets[0], activity.Bucket{Name: "plain", Refused: 2})
		}
		w.Net.Isolate("n2")
		ask(n1, 1)
		pass(n1)
		last, before, all := lately(n1)
		same(t, "last step", last, counts{Refused: 1})
		same(t, "before", before, counts{Allowed: 2, Refused: 2})
		same(t, "missing", strings.Join(all.Missing, " "), "n2")
		same(t, "members", len(all.Members), 1)
	})
}

// Nodes fetch the history of the others by themselves, so they have it when one of them dies.
func TestActivityOutlivesNode(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.Pair(oneBucket)
		n2.Decide(`{"route":"GET /plain","caller":{"account":"1"}}`)
		pass(n1, n2)
		time.Sleep(activity.Step + time.Second)
		w.Net.Isolate("n2")
		_, _, all := lately(n1)
		same(t, "missing", strings.Join(all.Missing, " "), "n2")
		same(t, "allowed", all.Allowed[len(all.Allowed)-1], 1)
	})
}

// A node refuses an invalid request for its history. A member that answers with an error is
// missing.
func TestActivityWithErrorsOfMembers(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		two := setup{Rules: oneBucket, Members: []ring.Member{member("n1", ring.Active), member("n2", ring.Active)}}
		n1 := w.Start(two)
		two.Name = "n2"
		n2 := w.NewFront(two)
		n2.Cluster.HandleQueries("activity", func(context.Context, string) (string, error) { return "", errors.New("unknown") })
		n2.Join()
		if answers, _ := n2.Cluster.QueryAll(t.Context(), "activity", "x"); len(answers) != 0 {
			t.Errorf("%v", answers)
		}
		_, _, all := lately(n1)
		same(t, "missing", strings.Join(all.Missing, " "), "n2")
	})
}

func TestTopNamesAMemberThatDoesNotAnswer(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1 := w.Widowed(reported)
		top := strings.TrimSpace(n1.Send("GET", n1.Admin+"/v1/top", "").Body)
		same(t, "top", top, `{"seconds":600,"callers":[],"buckets":[],"since":"2026-01-01T00:00:00Z","missing":["n2"]}`)
	})
}
