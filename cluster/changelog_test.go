package cluster

import (
	"fmt"
	"os"
	"testing"
	"time"

	"weir/internal/storage/changelog"
	"weir/leaky"
)

func TestSavedChangesSurviveAKillOfAllNodes(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		months, days := f.orgs(leaky.Period, 1000), f.orgs(leaky.Quota, 100)
		for i, order := range [][]string{{"n1", "n2", "n3"}, {"n3", "n1", "n2"}} {
			f.ask("n1", leaky.Take, months, 500)
			f.ask("n1", leaky.Take, days, 50)
			if i > 0 { // the first time there is only a change log
				f.save("n2")
			}
			f.ask("n2", leaky.Refund, months, 499)
			f.ask("n2", leaky.Refund, days, 49)
			f.saveChanges()
			f.kill(order...)
			f.up(order...)
			f.expect("months", months, int64(i+1))
			f.expect("days", days, int64(i+1))
		}
	})
}

func TestTornWriteCostsOnlyItself(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		orgs, log := f.orgs(leaky.Period, 1000), changeLogOf(f.path("n1"))
		for _, cost := range []int64{600, 50} {
			f.ask("n1", leaky.Take, orgs, cost)
			f.saveChanges()
		}
		f.kill("n1")
		file, _ := os.Stat(log)
		same(t, "tearing", os.Truncate(log, file.Size()-changelog.FrameOverhead-1), nil)
		f.up("n1")
		f.ask("n1", leaky.Take, orgs, 7)
		f.saveChanges()
		f.kill("n1")
		f.up("n1")
		f.expect("all but the torn write", orgs, 607)
	})
}

func TestChangeLogCatchesUpAfterFailing(t *testing.T) {
	for _, snapshots := range []bool{false, true} {
		withFleet(t, 1, func(t *testing.T, f *fleet) {
			orgs, n, log := f.orgs(leaky.Period, 1000), f.nodes["n1"], changeLogOf(f.path("n1"))
			same(t, "blocking the file", os.Mkdir(log, 0o700), nil)
			for range 2 {
				f.ask("n1", leaky.Take, orgs, 100)
				same(t, "it fails", n.Disk().SaveChanges() != nil, true)
			}
			if snapshots {
				f.save("n1")
			}
			same(t, "clearing the way", os.Remove(log), nil)
			f.ask("n1", leaky.Take, orgs, 100)
			f.saveChanges()
			f.kill("n1")
			f.up("n1")
			f.expect(fmt.Sprint("with a snapshot: ", snapshots), orgs, 300)
		})
	}
}

func TestLargeSnapshotIsWrittenLessOften(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		n, path, orgs := f.nodes["n1"], f.path("n1"), f.orgs(leaky.Period, 1000)
		for i := len(orgs); i < 200_000; i++ { // 4 MB
			c := orgs[i%300]
			c.Fingerprint = leaky.Derive(1, uint64(i))
			orgs = append(orgs, c)
		}
		f.ask("n1", leaky.Take, orgs, 1)
		var last os.FileInfo
		for i, wantNew := range []bool{true, false, true, false} {
			same(t, "checkpoint", n.Disk().Checkpoint(path, fmt.Sprint("note ", i)), nil)
			file, _ := os.Stat(path)
			same(t, fmt.Sprint("a new snapshot after ", 30*i, " s"), last == nil || !os.SameFile(file, last), wantNew)
			last = file
			time.Sleep(30 * time.Second)
		}
		f.kill("n1")
		loaded, err := New(f.config("n1", n.ring)).Disk().Load(path)
		same(t, "loaded", fmt.Sprint(loaded.Note, ", ", loaded.Words, err), "note 3, 200000 <nil>")
	})
}
