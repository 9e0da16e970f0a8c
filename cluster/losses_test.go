package cluster

import (
	"os"
	"testing"
	"time"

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
		same(t, "the backups know", f.loss(), Loss{})
	})
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		f.end = time.Now()
		lost := f.loseTwo()
		same(t, "at first", f.loss().Partitions, lost)
		time.Sleep(time.Until(f.loss().Until) + time.Second)
		same(t, "afterwards", f.loss(), Loss{})
	})
}
