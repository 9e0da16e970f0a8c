package cluster

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/testkit/effort"
	"weir/leaky"
	"weir/ring"
)

// ownedBy returns the checks whose partitions have that owner, and a replica that is not the other node.
func ownedBy(v *ring.View, checks []leaky.Check, owner, notReplica string) (owned []leaky.Check) {
	for _, c := range checks {
		o, _ := v.Owner(c.Partition)
		b, _ := v.Backup(c.Partition)
		if v.Members()[o].Name == owner && v.Members()[b].Name != notReplica {
			owned = append(owned, c)
		}
	}
	return owned
}

func TestCallsThatACutHasHeldBackNeverArrive(t *testing.T) {
	effort.Long(t)
	for action, want := range map[leaky.Action]int64{leaky.Take: 8, leaky.Charge: 7, leaky.Refund: 7} {
		withSlowFleet(t, func(t *testing.T, f *slowFleet) {
			f.launch(namesOf(3)...)
			f.finish("the start")
			n3 := f.process("n3")
			quotas := ownedBy(n3.View(), f.quotas(1, 300, 1000), "n1", "n3")
			f.apply(n3, Options{Action: leaky.Take}, quotas, 7)
			time.Sleep(200 * time.Millisecond)

			f.net.Isolate(hostOf("n3"))
			for _, out := range f.apply(n3, Options{Action: action, Unreachable: DecideAlone}, quotas, 1) {
				same(t, "degraded", out.Degraded, true)
			}
			time.Sleep(10 * time.Second)
			f.net.Reconnect(hostOf("n3"))
			time.Sleep(agreeing)
			f.finish("the repair")
			same(t, fmt.Sprint("counts after action ", action), fmt.Sprint(f.used(quotas)), fmt.Sprint(map[int64]int{want: len(quotas)}))
		})
	}
}

// The refund comes a moment after the takes, through the other side. The frames of n1 stall in some step of the merge.
func TestLateFramesKeepTheOrderOfTakesAndRefunds(t *testing.T) {
	effort.Long(t)
	for _, step := range []time.Duration{1, 2, 3, 4} {
		withSlowFleet(t, func(t *testing.T, f *slowFleet) {
			var repaired atomic.Bool
			var stall atomic.Pointer[time.Time]
			f.net.Sent = func(from, _ string, bytes int) {
				if from == hostOf("n1") && bytes > 30_000 && repaired.Load() { // it offers its copies
					stall.CompareAndSwap(nil, new(time.Now().Add(step*hop)))
				}
			}
			f.net.Delay = func(from, _ string) time.Duration {
				if began := stall.Load(); from == hostOf("n1") && began != nil && !time.Now().Before(*began) {
					return max(hop, time.Until(began.Add(1500*time.Millisecond)))
				}
				return hop
			}
			f.launch(namesOf(3)...)
			f.finish("the start")
			n1, n3 := f.process("n1"), f.process("n3")
			quotas := f.quotas(1, 300, 1000)
			f.net.Isolate(hostOf("n1"))
			time.Sleep(5 * time.Second)
			f.apply(n3, Options{Action: leaky.Take}, quotas, 7)
			f.apply(n1, Options{Action: leaky.Take}, quotas, 500)
			f.apply(n3, Options{Action: leaky.Refund}, quotas, 500)
			repaired.Store(true)
			f.net.Reconnect(hostOf("n1"))
			time.Sleep(agreeing)
			f.finish("the repair")
			same(t, "frames have stalled", stall.Load() != nil, true)
			same(t, fmt.Sprint("counts after a stall in step ", int(step)), fmt.Sprint(f.used(quotas)), "map[7:300]")
		})
	}
}

func TestHandoverThatIsCutShortKeepsCountsOrReportsThem(t *testing.T) {
	effort.Long(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		f.launch(namesOf(6)...)
		f.finish("the start")
		quotas := f.quotas(1, 300, 1000)
		f.apply(f.process("n1"), Options{Action: leaky.Take}, quotas, 7)
		time.Sleep(200 * time.Millisecond)

		var leaving sync.WaitGroup
		for _, p := range f.running()[3:] {
			leaving.Go(func() { p.ring.SetState(ring.Leaving) })
		}
		time.Sleep(90 * time.Millisecond) // just before any node has the new View
		for _, name := range []string{"n4", "n5", "n6"} {
			f.net.Isolate(hostOf(name))
		}
		leaving.Wait()
		f.kill("n4", "n5", "n6")
		time.Sleep(agreeing)
		f.finish("the hand-over")
		time.Sleep(time.Minute)

		empty := 0
		for _, c := range quotas {
			if f.used([]leaky.Check{c})[7] == 1 {
				continue
			}
			empty++
			owner, _ := f.process("n1").View().Owner(c.Partition)
			holder := f.running()[owner]
			same(t, fmt.Sprint("partition ", c.Partition, " is reported as lost"), holder.partitions[c.Partition].status(holder.now()).LostAt != 0, true)
		}
		same(t, "some counts are gone", empty > 0, true)
	})
}

func TestClusterThatStallsWhileItFormsLosesNothing(t *testing.T) {
	effort.Long(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		f.configure = func(c *Config) {
			c.Expect = 3
			c.CountsLast = func() time.Duration { return time.Until(f.end) }
		}
		f.lag.Store(&lag{trip: 30 * time.Millisecond})
		f.launch(namesOf(3)...)
		n1 := f.process("n1")
		f.await("all are active", n1.gossipNode, func(v *ring.View) bool {
			_, hasReplica := v.Backup(0)
			return hasReplica
		})
		for _, name := range f.names() {
			f.net.Isolate(hostOf(name))
		}
		time.Sleep(6 * time.Second)
		same(t, "a loss is reported while nodes are missing", f.lost() > 0, true)
		for _, name := range f.names() {
			f.net.Reconnect(hostOf(name))
		}
		time.Sleep(agreeing)
		f.finish("the start")
		time.Sleep(25 * time.Second)
		same(t, "partitions that are reported as lost", f.lost(), 0)
	})
}

func TestPartitionsWithoutAHolderAreReported(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		const sees = "n1:active n2:active"
		w.net.Cut(hostOf("n1"), hostOf("n2"))
		nodes, _ := w.nodes(sees, "n1", "n2")
		unheld := func() int { return nodes[0].Replication().Unheld + nodes[1].Replication().Unheld }
		time.Sleep(unheldFor - time.Millisecond)
		same(t, "at first", unheld(), 0)
		time.Sleep(time.Millisecond)
		same(t, "after five seconds", unheld(), ring.Partitions)
		w.net.Heal(hostOf("n1"), hostOf("n2"))
		w.settle(nodes...)
		same(t, "after the repair", unheld(), 0)
	})
}
