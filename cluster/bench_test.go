package cluster

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/leaky"
	"weir/ring"
	"weir/rpc"
)

// benchNodes starts two nodes on loopback.
func benchNodes(b *testing.B) []*Cluster {
	names := []string{"n1", "n2"}
	listeners := make([]net.Listener, len(names))
	members := make([]ring.Member, len(names))
	for i, name := range names {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			b.Fatal(err)
		}
		listeners[i] = l
		members[i] = ring.Member{Name: name, Boot: 1, State: ring.Active, RPC: l.Addr().String()}
	}
	sees := ring.NewView(members)
	clusters := make([]*Cluster, len(names))
	for i, name := range names {
		d := &testMembers{changed: make(chan struct{}, 1)}
		d.view.Store(sees)
		c := New(Config{
			RPC:     rpc.Config{Self: rpc.Node{Name: name, Boot: 1}, Clock: func() int64 { return time.Now().UnixNano() }},
			Members: d, Replicas: 1,
		})
		c.Open(listeners[i])
		b.Cleanup(func() { c.Close() })
		clusters[i] = c
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for _, c := range clusters {
		if err := c.AwaitOwn(ctx); err != nil {
			b.Fatal(err)
		}
	}
	return clusters
}

// BenchmarkDecide decides one group of two checks, on this node or on another one over loopback, for one
// caller or 64.
func BenchmarkDecide(b *testing.B) {
	clusters, ctx := benchNodes(b), b.Context()
	sees := clusters[0].View()
	r, err := leaky.NewRule(leaky.Bucket, leaky.MaxLimit, time.Hour)
	if err != nil {
		b.Fatal(err)
	}
	of := func(owner string) (groups [][][]leaky.Check) {
		for p := range uint32(ring.Partitions) {
			if at, _ := sees.Owner(p); sees.Members()[at].Name == owner {
				groups = append(groups, [][]leaky.Check{{
					{Partition: p, Fingerprint: 2, Rule: r, Cost: 1}, {Partition: p, Fingerprint: 4, Rule: r, Cost: 1},
				}})
			}
		}
		return groups
	}
	for _, owner := range []string{"n1", "n2"} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("owner=%s/callers=%d", owner, callers), func(b *testing.B) {
				groups := of(owner)
				var left atomic.Int64
				left.Store(int64(b.N))
				b.ReportAllocs()
				b.ResetTimer()
				var all sync.WaitGroup
				for range callers {
					all.Go(func() {
						store := clusters[0].NewStore()
						for n := left.Add(-1); n >= 0; n = left.Add(-1) {
							out := store.Decide(ctx, groups[int(n)%len(groups)], atHolder(leaky.Take))[0]
							if len(out.Results) != 2 || out.Degraded {
								b.Errorf("%+v", out)
								return
							}
						}
					})
				}
				all.Wait()
			})
		}
	}
}

// BenchmarkHotKey takes from one count of this node on all threads, so that calls overtake each other.
func BenchmarkHotKey(b *testing.B) {
	c, ctx := benchNodes(b)[0], b.Context()
	r, err := leaky.NewRule(leaky.Bucket, leaky.MaxLimit, time.Hour)
	if err != nil {
		b.Fatal(err)
	}
	var own uint32
	for !c.peers.Placement().Owns(own, c.self) {
		own++
	}
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		store := c.NewStore()
		groups := [][]leaky.Check{{{Partition: own, Fingerprint: 2, Rule: r, Cost: 1}}}
		for pb.Next() {
			if out := store.Decide(ctx, groups, atHolder(leaky.Take))[0]; !out.Results[0].Allowed {
				b.Errorf("%+v", out)
				return
			}
		}
	})
}

// BenchmarkKinds compares a take from a count, one from a period, and the take and release of a slot.
// 64 callers use a thousand keys on two nodes.
func BenchmarkKinds(b *testing.B) {
	for _, kind := range []leaky.Kind{leaky.Bucket, leaky.Period, leaky.Slots} {
		b.Run(kind.String(), func(b *testing.B) {
			limit, actions := int64(1_000_000), []leaky.Action{leaky.Take}
			if kind == leaky.Slots {
				limit, actions = 100, append(actions, leaky.Release)
			}
			r, _ := leaky.NewRule(kind, limit, leaky.MaxWindow)
			nodes, now := benchNodes(b), time.Now()
			var next atomic.Int64
			var all sync.WaitGroup
			b.ReportAllocs()
			b.ResetTimer()
			for range 64 {
				all.Go(func() {
					store := nodes[0].NewStore()
					group := one(leaky.Check{})
					for n := next.Add(1); n <= int64(b.N); n = next.Add(1) {
						group[0][0] = leaky.Check{Partition: uint32(n % 1000), Fingerprint: 2, Rule: r, Cost: 1, Ticket: uint64(n)}
						if kind == leaky.Period {
							group[0][0].InPeriod(now.Add(time.Hour), now)
						}
						for _, action := range actions {
							if out := store.Decide(b.Context(), group, atHolder(action))[0]; out.Unreached || !out.Results[0].Allowed {
								b.Errorf("%+v", out)
								return
							}
						}
					}
				})
			}
			all.Wait()
			b.ReportMetric(float64(nodes[0].LiveCounts()+nodes[1].LiveCounts())/1000, "words/key")
		})
	}
}
