package cluster

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/cluster/internal/holder"
	"weir/cluster/txn"
	"weir/leaky"
	"weir/ring"
	"weir/rpc"
)

const (
	both  = "n1:active n2:active"
	three = "n1:active n2:active n3:active"
)

var (
	take      = atHolder(leaky.Take)
	peek      = atHolder(leaky.Peek)
	takeAlone = orAlone(leaky.Take)
)

func TestOwnerDecides(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		nodes := w.together(both, "n1", "n2")
		a, b := nodes[0], nodes[1]
		r := rule(t, 3, time.Hour)
		ctx := t.Context()
		calls := a.RPC().Answered.Load()
		for _, owner := range []string{"n1", "n2"} {
			p := owned(t, both, owner)
			same(t, "n1", show(a.Decide(ctx, one(check(p, 1, r)), take)), "+2")
			same(t, "n2", show(b.Decide(ctx, one(check(p, 1, r)), take)), "+1")
			same(t, "peeked at n1", show(a.Decide(ctx, one(check(p, 1, r)), peek)), "+1")
			same(t, "peeked at n2", show(b.Decide(ctx, one(check(p, 1, r)), peek)), "+1")
			same(t, "n1 again", show(a.Decide(ctx, one(check(p, 1, r)), take)), "+0")
			same(t, "n2, refused", show(b.Decide(ctx, one(check(p, 1, r)), take)), "-0")
			same(t, "n1, refused", show(a.Decide(ctx, one(check(p, 1, r)), take)), "-0")
		}
		same(t, "decided at n1 for itself", a.Stats().Local.Load(), 4)
		same(t, "sent on by n1", a.Stats().Forwarded.Load(), 4)
		same(t, "calls answered to n1", a.RPC().Answered.Load()-calls, 4)
		same(t, "degraded at n1", degraded(a), "")
		same(t, "held by n1", a.LiveCounts(), 1)
		same(t, "held by n2, without its copy", b.LiveCounts(), 1)
	})
}

// A take ends at the first refusal. A peek returns all results.
func TestGroupEndsAtFirstRefusal(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(both, "n1", "n2")[0]
		small, large := rule(t, 1, time.Hour), rule(t, 9, time.Hour)
		for _, owner := range []string{"n1", "n2"} {
			p := owned(t, both, owner)
			g := one(check(p, 1, large), check(p, 2, small), check(p, 3, large))
			same(t, "first", show(a.Decide(t.Context(), g, take)), "+8 +0 +8")
			same(t, "second", show(a.Decide(t.Context(), g, take)), "+7 -0")
			same(t, "peeked", show(a.Decide(t.Context(), g, peek)), "+7 -0 +8")
		}
	})
}

func TestGroupsAreDecidedInOrder(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(three, "n1", "n2", "n3")[0]
		r := rule(t, 2, time.Hour)
		var groups [][]leaky.Check
		for range 3 {
			for i, owner := range []string{"n1", "n2", "n3"} {
				groups = append(groups, []leaky.Check{check(owned(t, three, owner), uint64(i+1), r)})
			}
		}
		var got string
		calls := answered(a, func() { got = show(a.Decide(t.Context(), groups, take)) })
		same(t, "three rounds", got, "+1; +1; +1; +0; +0; +0; -0; -0; -0")
		same(t, "calls, one to each other owner", calls, 2)
	})
}

// Many checks need several calls to one owner. Each result must come back to its place.
func TestManyChecksNeedFewCalls(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(both, "n1", "n2")[0]
		there := owned(t, both, "n2")
		calls := a.RPC().Answered.Load()
		groups := make([][]leaky.Check, rpc.MaxGroups+1)
		for i := range groups {
			limit := int64(i + 1)
			groups[i] = []leaky.Check{check(there, uint64(i+1), rule(t, limit, time.Hour))}
		}
		for i, out := range a.Decide(t.Context(), groups, take) {
			if out.Degraded || len(out.Results) != 1 || out.Results[0].Remaining != int64(i) {
				t.Fatalf("group %d: %+v", i, out)
			}
		}
		same(t, "calls", a.RPC().Answered.Load()-calls, 2)

		const checks = rpc.MaxChecks/4 + 1 // so that three of the four fit
		groups = make([][]leaky.Check, 4)
		for i := range groups {
			groups[i] = make([]leaky.Check, checks)
			for k := range checks {
				groups[i][k] = check(there, uint64(1_000_000+i), rule(t, checks+int64(i), time.Hour))
			}
		}
		for i, out := range a.Decide(t.Context(), groups, take) {
			if out.Degraded || len(out.Results) != checks || out.Results[checks-1].Remaining != int64(i) {
				t.Fatalf("group %d: %d results, degraded %t", i, len(out.Results), out.Degraded)
			}
		}
		same(t, "calls", a.RPC().Answered.Load()-calls, 2+2)
	})
}

func TestOverloadedOwnerDelaysNoCaller(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, _ := w.node("n1", both, func(c *Config) { c.RPC.MaxInFlight = 1 })
		b, _ := w.node("n2", both)
		w.settle(a, b)
		there := owned(t, both, "n2")
		r := rule(t, 9, time.Hour)
		a.Decide(t.Context(), one(check(there, 1, r)), take) // connects
		var calls sync.WaitGroup
		calls.Go(func() { same(t, "the first", show(a.Decide(t.Context(), one(check(there, 1, r)), take)), "+7") })
		synctest.Wait()
		same(t, "the second", show(a.Decide(t.Context(), one(check(there, 1, r)), take)), "degraded")
		calls.Wait()
		same(t, "why", degraded(a), "overloaded=1")
		// The cap is this node's own: it says nothing against the owner.
		same(t, "taken over", a.Stats().TakenOver.Load(), 0)
	})
}

// An owner that this node has too many calls at is asked by way of its replica.
func TestOverloadedOwnerByWayOfReplica(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, _ := w.node("n1", three, func(c *Config) { c.RPC.MaxInFlight = 1 })
		b, _ := w.node("n2", three)
		c, _ := w.node("n3", three)
		w.settle(a, b, c)
		there := owned(t, three, "n2 n3")
		r := rule(t, 9, time.Hour)
		var calls sync.WaitGroup
		calls.Go(func() { same(t, "the first", show(a.Decide(t.Context(), one(check(there, 1, r)), take)), "+8") })
		synctest.Wait()
		same(t, "the second", show(a.Decide(t.Context(), one(check(there, 1, r)), take)), "+7")
		calls.Wait()
		same(t, "degraded", degraded(a), "")
		same(t, "taken over", c.Stats().TakenOver.Load(), 0)
	})
}

// The caller's context ends while the owner is silent. This node then decides alone, beginning with
// the words of its copy.
func TestDecideEndsWithContext(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.together(both, "n1", "n2")[0]
		far := one(check(owned(t, both, "n2 n1"), 1, rule(t, 9, 300*time.Hour)))
		same(t, "before", show(a.Decide(t.Context(), far, take)), "+8")
		time.Sleep(70 * time.Millisecond)
		w.net.Cut(hostOf("n1"), hostOf("n2"))
		for _, c := range []struct {
			round txn.Round
			want  string
		}{{take, "degraded"}, {takeAlone, "+7 degraded"}, {takeAlone, "+6 degraded"}} {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			began := time.Now()
			same(t, "given up", show(a.Decide(ctx, far, c.round)), c.want)
			same(t, "time of it", time.Since(began), 10*time.Millisecond)
			cancel()
		}
		same(t, "why", degraded(a), "timeout=3")
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		same(t, "cancelled", show(a.Decide(ctx, far, take)), "degraded")
		same(t, "a cancelled call does not count", degraded(a), "timeout=3")
		w.net.Heal(hostOf("n1"), hostOf("n2"))
		time.Sleep(10 * time.Millisecond)
		// The three calls were delayed in the network, and still count.
		same(t, "after", show(a.Decide(t.Context(), far, take)), "+4")
		same(t, "taken over", a.Stats().TakenOver.Load(), 0)
	})
}

// Without an active member the last leaving node decides. A joining node does not, because it may
// not know the others yet.
func TestDecidesWithoutActiveMember(t *testing.T) {
	for sees, want := range map[string]string{
		"n1:leaving": "+1", "n1:leaving n2:failed": "+1 degraded",
		"": "degraded", "n1:joining": "degraded", "n1:joining n2:joining": "degraded",
	} {
		virtually(t, func(t *testing.T, w *world) {
			a, _ := w.node("n1", sees)
			time.Sleep(holder.SilenceLimit) // until then n2 may be alive
			got := a.Decide(t.Context(), one(check(7, 1, rule(t, 2, time.Hour))), take)
			same(t, strings.TrimSpace("seen: "+sees), show(got), want)
		})
	}
}

func TestRefusesInvalidPartition(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, _ := w.node("n1", "n1:active")
		stranger := w.config("n2", nil).RPC
		client := rpc.NewClient(stranger, rpc.Node{Name: "n1", Boot: 1}, rpcOf("n1"))
		defer client.Close()
		good, bad := check(1, 1, rule(t, 5, time.Hour)), check(ring.Partitions, 1, rule(t, 5, time.Hour))
		err := client.DecideInto(t.Context(), rpc.DefaultTimeout, &rpc.DecideRequest{Groups: [][]leaky.Check{{good}, {bad}}}, new(rpc.DecideReply))
		same(t, "code", rpc.CodeOf(err), rpc.CodeInvalid)
		if err == nil || !strings.Contains(err.Error(), "partition 1021 of 1021") {
			t.Errorf("%v", err)
		}
		same(t, "nothing was taken", a.LiveCounts(), 0)
	})
}

func TestDegradedDecisionsNameTheirCulprit(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		var log bytes.Buffer // read while all goroutines wait
		a, _ := w.node("n1", three, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		b, _ := w.node("n2", three)
		c, _ := w.node("n3", three)
		w.settle(a, b, c)
		far := one(check(owned(t, three, "n2 n3"), 1, rule(t, 9, 300*time.Hour)))
		same(t, "before", show(a.Decide(t.Context(), far, take)), "+8")
		synctest.Wait()
		log.Reset()
		w.net.Crash(hostOf("n2"))
		w.net.Crash(hostOf("n3"))
		same(t, "without owner and replica", show(a.Decide(t.Context(), far, take)), "degraded")
		synctest.Wait()
		for _, line := range []string{
			`level=WARN msg="decisions are degraded: no node could decide, so the policy's on_unreachable applied" node=n2 reason=unavailable error="rpc: n2: unavailable: `,
		} {
			same(t, line, strings.Count(log.String(), line), 1)
		}
	})
}

// The owner decides, but cannot reach its replica. The node that has asked the owner must not accuse it.
func TestDegradedDecisionDoesNotAccuseItsHolder(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		log := &journal{t: t}
		n1, _ := w.node("n1", three, logInto(&log.log))
		n2, _ := w.node("n2", three)
		n3, _ := w.node("n3", three)
		w.settle(n1, n2, n3)
		far := one(check(owned(t, three, "n2 n3"), 1, rule(t, 9, 300*time.Hour)))
		same(t, "taken", show(n1.Decide(t.Context(), far, take)), "+8")
		synctest.Wait()
		log.next()
		w.net.Cut(hostOf("n2"), hostOf("n3"))
		same(t, "refunded", show(n1.Decide(t.Context(), far, refund)), "+9 degraded")
		log.want(`level=WARN msg="decisions are degraded: a node did not answer, so its last counts may be missing"` +
			` hint="if this goes on, check that node and the network"`)
	})
}
