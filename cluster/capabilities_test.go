package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/features"
	"weir/leaky"
	"weir/rpc"
)

// older makes the node state no capabilities, and fails the test if it ever has a word that needs one.
func (w *world) older(name string) {
	w.beforeOpen = func(c *Cluster) {
		if c.Self() == name {
			c.config.RPC.Capabilities = 0
			c.server = rpc.NewServer(c.config.RPC, handler{c})
			w.t.Cleanup(func() { same(w.t, name+" got extended words", c.Room().HoldsExtended(0), false) })
		}
	}
}

func TestOlderMemberHoldsPeriodsBack(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		w.older("n3")
		nodes, views := w.nodes(three, "n1", "n2", "n3")
		n, p := nodes[0], owned(t, three, "n1 n3")
		err := n.Features().Require(t.Context(), features.Periods)
		same(t, "a policy", fmt.Sprint(err), `node "n3" runs a release without periods and concurrency limits; upgrade it first`)
		same(t, "a policy without them", n.Features().Require(t.Context(), 0), nil)
		same(t, "lacking", n.Lacking(), "n3")
		same(t, "a check", act(t, n, leaky.Take, daily(t, p, 9, 1)), "degraded")
		_, err = n.members.Load().byName["n3"].calls.Decide(t.Context(), &rpc.DecideRequest{Groups: one(slot(t, p, 1, 1))})
		same(t, "a call", rpc.CodeOf(err), rpc.CodeInvalid)

		nodes[2].Close()
		for _, v := range views[:2] {
			v.set(view(both))
		}
		w.settle(nodes[:2]...)
		same(t, "a policy afterwards", n.Require(t.Context(), true), nil)
		same(t, "a check afterwards", act(t, n, leaky.Take, daily(t, p, 9, 1)), "+8")
	})
}

func TestOlderNodeThatJoinsGetsNoPartitions(t *testing.T) {
	for _, use := range []string{"words", "policy"} {
		t.Run(use, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				var log strings.Builder
				w.older("n3")
				n1, v1 := w.node("n1", both)
				n2, v2 := w.node("n2", both, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
				b := books{t: t}
				if w.settle(n1, n2); use == "words" {
					b.take("before", n1)
				} else {
					same(t, "require", n1.Require(t.Context(), true), nil)
				}
				plain := check(owned(t, three, "n3"), 6, rule(t, 9, 300*time.Hour))
				same(t, "a bucket before", act(t, n1, leaky.Take, plain), "+8")
				time.Sleep(200 * time.Millisecond)

				n3, _ := w.node("n3", three)
				v1.set(view(three))
				v2.set(view(three))
				time.Sleep(time.Second)
				synctest.Wait()
				same(t, "log lines", strings.Count(log.String(), `gets no partitions; upgrade it" node=n3`), 1)
				same(t, "held", n3.Replication().Held, 0)
				same(t, "lacking", n2.Lacking(), "")
				same(t, "a bucket through the older node", act(t, n3, leaky.Take, plain), "+7")
				if use == "policy" {
					same(t, "rolled back", n1.Require(t.Context(), false), nil)
					w.settle(n1, n2, n3)
					same(t, "lacking then", n2.Lacking(), "n3")
					return
				}
				b.take("after the join", n2)
				w.settle(n1, n2)
				w.net.Crash(hostOf("n2"))
				b.take("after a crash", n1)
			})
		})
	}
}

func TestNodeWithoutSpansHoldsThemBackOrGetsNoPartitions(t *testing.T) {
	for _, joins := range []bool{false, true} {
		long(t, func(t *testing.T, w *world) {
			w.beforeOpen = func(c *Cluster) {
				if c.Self() == "n3" {
					c.config.RPC.Capabilities = rpc.ExtendedKinds
					c.server = rpc.NewServer(c.config.RPC, handler{c})
				}
			}
			fixed := check(owned(t, three, "n3"), 6, ruleOf(t, leaky.Fixed, 9, time.Hour))
			if !joins {
				nodes, _ := w.nodes(three, "n1", "n2", "n3")
				same(t, "a policy", fmt.Sprint(nodes[0].RequireSpans(t.Context(), true)), `node "n3" runs a release without fixed, rolling and wait; upgrade it first`)
				same(t, "a check", act(t, nodes[0], leaky.Take, fixed), "degraded")
				return
			}
			nodes, views := w.nodes(both, "n1", "n2")
			same(t, "before", act(t, nodes[0], leaky.Take, fixed), "+8")
			time.Sleep(200 * time.Millisecond)
			n3, _ := w.node("n3", three)
			for _, v := range views {
				v.set(view(three))
			}
			time.Sleep(time.Second)
			synctest.Wait()
			same(t, "held", n3.Replication().Held, 0)
			same(t, "afterwards", act(t, nodes[1], leaky.Take, fixed), "+7")
		})
	}
}

// A row in the table is all that a feature needs to be refused, and named, while a member lacks it.
func TestEveryFeatureWaitsForAllMembers(t *testing.T) {
	for f := range features.All.Rows() {
		virtually(t, func(t *testing.T, w *world) {
			w.beforeOpen = func(c *Cluster) {
				c.Features().QueriesNeed(subjectStatus, f.Bit)
				if c.Self() == "n2" {
					c.config.RPC.Capabilities &^= rpc.Capabilities(f.Bit)
					c.server = rpc.NewServer(c.config.RPC, handler{c})
				}
			}
			nodes, _ := w.nodes(both, "n1", "n2")
			time.Sleep(200 * time.Millisecond) // for the first heartbeats
			gate := nodes[0].Features()
			want := `node "n2" runs a release without ` + f.Name + "; upgrade it first"
			same(t, "the others", gate.Check(t.Context(), features.All&^f.Bit), nil)
			err := gate.Require(t.Context(), features.All)
			same(t, "a policy", fmt.Sprint(err), want)
			_, older := errors.AsType[*OlderMemberError](err)
			same(t, "its type", older, true)
			_, err = nodes[0].Query(t.Context(), "n2", subjectStatus, "")
			same(t, "a query", fmt.Sprint(err), want)
			time.Sleep(200 * time.Millisecond)
			same(t, "in use after the refusal", gate.InUse(), 0)
		})
	}
}
