package cluster

import (
	"os"
	"testing"
	"time"

	"weir/cluster/internal/holder"
	"weir/leaky"
	"weir/ring"
)

func (f *fleet) loss() (total Loss) {
	for _, n := range f.nodes {
		total = total.Add(n.Loss())
	}
	return total
}

// loseTwo kills n2 and n3, and returns the number of partitions that only these had.
func (f *fleet) loseTwo() int {
	f.ask("n1", leaky.Take, f.orgs(leaky.Period, 1000), 600)
	f.saveChanges()
	view := f.nodes["n1"].View()
	f.kill("n2", "n3")
	return ring.Partitions - view.Owned("n1") - view.ReplicasAt("n1")
}

func TestLossLastsUntilCountsReturn(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		same(t, "at the start", f.loss(), Loss{})
		f.save("n2")
		old, _ := os.ReadFile(f.path("n2"))
		f.kill("n3")
		same(t, "after one kill", f.loss(), Loss{})
		f.up("n3")
		f.kill(f.names()...)
		time.Sleep(24 * time.Hour)
		f.up("n1", "n2", "n3")
		f.save("n2") // the change log no longer continues the old snapshot

		began, lost := time.Now(), f.loseTwo()
		loss := f.loss()
		same(t, "partitions", loss.Partitions, lost)
		same(t, "it began with the outage", !loss.At.Before(began.Truncate(time.Second)) && !loss.At.After(time.Now().Add(time.Second)), true)
		same(t, "it ends with the period", loss.Until.Sub(f.end).Truncate(time.Hour), 0)

		f.up("n4")
		f.down("n1")
		same(t, "after it has moved", f.loss().Partitions, lost)
		f.save("n4")
		f.kill("n4")
		f.up("n4")
		same(t, "after a restart", f.loss().Partitions, lost)
		same(t, "an old snapshot", os.WriteFile(f.path("n2"), old, 0o600), nil)
		f.up("n2")
		same(t, "after an old snapshot has returned", f.loss().Partitions, lost)
		f.up("n3")
		same(t, "after the counts have returned", f.loss(), Loss{})
		f.expect("counts", f.orgs(leaky.Period, 1000), 600)
	})
}

func TestLossEndsWithItsPeriodsOrWhenDismissed(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		lost := f.loseTwo()
		f.dir = t.TempDir() // the nodes return without their disks
		f.up("n2", "n3")
		same(t, "with empty nodes", f.loss().Partitions, lost)
		dismissed, unreached := f.nodes["n2"].Dismiss(t.Context())
		same(t, "dismissed and unreached", [2]int{dismissed, unreached}, [2]int{lost, 0})
		f.kill("n1")
		same(t, "the replicas know", f.loss(), Loss{})
	})
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		f.end = time.Now()
		lost := f.loseTwo()
		same(t, "at first", f.loss().Partitions, lost)
		time.Sleep(time.Until(f.loss().Until) + time.Second)
		same(t, "afterwards", f.loss(), Loss{})
	})
}

// All nodes stop, and one stalls until the others have left. It has no copy of this partition.
func TestLastNodeMarksWhatItDecidesWithoutCounts(t *testing.T) {
	for name, c := range map[string]struct {
		views []string
		want  string
	}{
		"it leaves":                {[]string{"n3:leaving"}, "+0 degraded"},
		"it is in its drain delay": {[]string{"n3:active"}, "+0 degraded"},
		"it has seen them leave":   {[]string{"n1:leaving n2:leaving n3:active", "n2:leaving n3:active", "n3:active"}, "+0 degraded"},
		"another node starts":      {[]string{"n3:active", "n3:active n4:joining"}, "+0 degraded"},
		"the others are forgotten": {[]string{"n1:failed n2:failed n3:active", "n3:active"}, "+0"},
	} {
		t.Run(name, func(t *testing.T) {
			long(t, func(t *testing.T, w *world) {
				nodes, views := w.nodes(three, "n1", "n2", "n3")
				w.settle(nodes...)
				group := one(check(owned(t, three, "n1 n2"), 2, rule(t, 1, time.Hour)))
				same(t, "the whole limit", show(nodes[2].Decide(t.Context(), group, take)), "+0")
				w.net.Isolate(hostOf("n3"))
				for _, v := range c.views {
					views[2].set(view(v))
					time.Sleep(4 * holder.Beat)
				}
				for range 2 {
					group[0][0].Fingerprint++
					same(t, "at the last node", show(nodes[2].Decide(t.Context(), group, take)), c.want)
					time.Sleep(15 * time.Second)
				}
			})
		})
	}
}
