package cluster

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"weir/leaky"
	"weir/tests/kit/effort"
)

// changeLogSize returns the size of a node's change log.
func (f *fleet) changeLogSize(name string) int64 {
	f.t.Helper()
	file, err := os.Stat(changeLogOf(f.path(name)))
	if err != nil {
		f.t.Fatal(err)
	}
	return file.Size()
}

func TestEveryNodeSavesBlocksAndUnblocksWithItsChanges(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		expect := func(what, want string) {
			f.saveChanges()
			for name, n := range f.nodes {
				c := New(f.config(name, n.ring))
				loaded, err := c.Disk().Load(f.path(name))
				same(t, what+", at "+name, fmt.Sprintf("%d %s %v", len(c.Blocks()), loaded.Note, err), want)
			}
		}
		n1 := f.nodes["n1"]
		_, err := n1.Disk().Save(f.path("n1"), "note")
		same(t, "a note in a snapshot", err, nil)
		same(t, "a note in a change log", f.nodes["n2"].Disk().SaveNote("note"), nil)
		_, _ = n1.Block(t.Context(), Block{Caller: 1, Rest: time.Hour})
		expect("blocked", "1 note <nil>")

		size := f.changeLogSize("n1")
		f.saveChanges()
		same(t, "size without a change", f.changeLogSize("n1"), size)

		f.stopAll()
		f.up("n1", "n2")
		wasBlocked, _ := f.nodes["n1"].Unblock(t.Context(), 1)
		same(t, "blocked after a restart", wasBlocked, true)
		expect("unblocked", "0 note <nil>")
	})
}

func TestOverlappingSnapshotsTakeTurns(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		n, orgs := f.nodes["n1"], f.orgs(leaky.Period, 1000)
		f.ask("n1", leaky.Take, orgs, 400)
		f.saveChanges()
		n.cleared.Store(n.now()) // so the checkpoint waits before it ends
		first := make(chan error)
		go func() { first <- n.Disk().Checkpoint(f.path("n1"), "") }()
		synctest.Wait()
		f.ask("n1", leaky.Take, orgs, 7)
		f.save("n1")
		same(t, "the first snapshot", <-first, nil)
		f.stopAll()
		f.up("n1")
		f.expect("counts", orgs, 407)
	})
}

// crashLoop restarts all nodes again and again. It returns how many copies of each word the files of n1 had before, and after each start.
func crashLoop(f *fleet, names ...string) string {
	const counts, wordSize = 70_000, 16
	orgs := append(f.orgs(leaky.Period, 1000)[:150], f.orgs(leaky.Bucket, 1000)[150:]...) // quotas and rate limits
	for i := len(orgs); i < counts; i++ {
		c := orgs[i%300]
		c.Fingerprint = leaky.Derive(1, uint64(i))
		orgs = append(orgs, c)
	}
	f.ask("n1", leaky.Take, orgs, 7)
	f.saveChanges()
	f.save("n1")
	var copies []int64
	measure := func() {
		f.saveChanges()
		file, err := os.Stat(f.path("n1"))
		same(f.t, "the snapshot", err, nil)
		copies = append(copies, (file.Size()+f.changeLogSize("n1"))/(counts*wordSize))
	}
	measure()
	for range 4 {
		f.stopAll()
		f.up(names...)
		f.ask("n1", leaky.Take, orgs[:300], 1)
		measure()
	}
	f.expect("busy counts", orgs[:300], 11)
	f.expect("idle counts", orgs[300:], 7)
	return fmt.Sprint(copies)
}

func TestCrashLoopOfOneNodeRepeatsNoWord(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		same(t, "copies", crashLoop(f, "n1"), "[1 1 1 1 1]")
	})
}

func TestLongCrashLoopEmptiesTheChangeLog(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		f.saveChanges()
		var emptied []int
		for start := range 14 {
			before := f.changeLogSize("n1")
			f.stopAll()
			f.up("n1")
			f.saveChanges()
			if f.changeLogSize("n1") < before {
				emptied = append(emptied, start)
			}
		}
		same(t, "starts that empty it", fmt.Sprint(emptied), "[11]")
	})
}

func TestCrashLoopOfAClusterDoesNotPileUpHistories(t *testing.T) {
	effort.Repetition(t)
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		same(t, "copies", crashLoop(f, "n1", "n2"), "[1 2 3 3 3]")
	})
}

func TestNothingIsLoadedIfTheChangeLogCannotBeRead(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		n, log := f.nodes["n1"], changeLogOf(f.path("n1"))
		f.ask("n1", leaky.Take, f.orgs(leaky.Period, 1000), 7)
		f.save("n1")
		f.kill("n1")
		same(t, "removing the file", os.Remove(log), nil)
		same(t, "blocking it", os.Mkdir(log, 0o700), nil)
		c := New(f.config("n1", n.ring))
		_, err := c.Disk().Load(f.path("n1"))
		same(t, "fails, and buckets", fmt.Sprint(err != nil, c.LiveCounts()), "true 0")
	})
}
