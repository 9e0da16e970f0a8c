package cluster

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"weir/leaky"
)

// spendAndSave has n1 take that many units, and all nodes save them. It returns the middle of what n1 has written.
func (f *fleet) spendAndSave(checks []leaky.Check, units int64) (middle int) {
	before, _ := os.ReadFile(changeLogOf(f.path("n1")))
	f.ask("n1", leaky.Take, checks, units)
	f.saveChanges()
	after, _ := os.ReadFile(changeLogOf(f.path("n1")))
	return (len(before) + len(after)) / 2
}

// flipBit damages the change log of n1, and returns it.
func (f *fleet) flipBit(at int) []byte {
	log, err := os.ReadFile(changeLogOf(f.path("n1")))
	same(f.t, "reading", err, nil)
	log[at] ^= 4
	same(f.t, "writing", os.WriteFile(changeLogOf(f.path("n1")), log, 0o600), nil)
	return log
}

func TestIntactChangesLoadAndTheDamagedFileIsKept(t *testing.T) {
	for frame, want := range map[string]int64{"mark": 800, "middle": 800, "last": 700} {
		withFleet(t, 1, func(t *testing.T, f *fleet) {
			orgs, at := f.orgs(leaky.Period, 1000), map[string]int{"mark": 12}
			f.save("n1")
			for i := range 8 {
				at["last"] = f.spendAndSave(orgs, 100)
				if i == 4 {
					at["middle"] = at["last"]
				}
			}
			f.kill("n1")
			damaged := f.flipBit(at[frame])
			f.up("n1")
			f.expect("without the "+frame, orgs, want)
			f.spendAndSave(orgs, 7)
			kept, _ := os.ReadFile(changeLogOf(f.path("n1")) + ".damaged")
			same(t, "the file is kept", bytes.Equal(kept, damaged), true)
			f.kill("n1")
			f.up("n1")
			f.expect("after another kill", orgs, want+7)
		})
	}
}

func TestOtherDisksFillAGapInTheChanges(t *testing.T) {
	for _, forks := range []bool{false, true} {
		withFleet(t, 3, func(t *testing.T, f *fleet) {
			months, days := f.orgs(leaky.Period, 1000), f.orgs(leaky.Quota, 100)
			later := f.orgs(leaky.Fixed, 1000)
			f.ask("n1", leaky.Take, days, 90)
			f.spendAndSave(months, 500)
			f.ask("n1", leaky.Refund, days, 40)
			f.ask("n1", leaky.Refund, months, 100)
			gap := f.spendAndSave(later, 1)
			if forks { // most copies have all of their lineage, but the words after the gap belong to the next
				gap = f.spendAndSave(f.orgs(leaky.Lockout, 10)[:10], 1)
				f.kill("n2")
			}
			f.spendAndSave(later, 200)
			f.kill(f.names()...)
			f.flipBit(gap)
			f.up("n1", "n2", "n3")
			f.expect(fmt.Sprint("months, forks: ", forks), months, 400)
			f.expect(fmt.Sprint("days, forks: ", forks), days, 50)
			f.expect(fmt.Sprint("after the gap, forks: ", forks), later, 201)
		})
	}
}

func TestDamagedChangesOfAnEarlierSnapshotAreIgnored(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, f *fleet) {
		orgs := f.orgs(leaky.Period, 1000)
		f.spendAndSave(orgs, 500)
		earlier := f.flipBit(12)
		f.ask("n1", leaky.Refund, orgs, 499)
		f.saveChanges()
		f.save("n1")
		f.kill("n1")
		same(t, "putting them back", os.WriteFile(changeLogOf(f.path("n1")), earlier, 0o600), nil)
		f.up("n1")
		f.expect("the snapshot's counts", orgs, 1)
	})
}

func TestUnusableSnapshotIsALossUntilOtherDisksReturn(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		orgs := f.orgs(leaky.Period, 1000)
		f.spendAndSave(orgs, 400)
		f.save("n1")
		f.kill(f.names()...)
		restore := f.beforeOpen
		f.beforeOpen = func(c *Cluster) {
			c.config.HashKey++
			c.initParts()
			_, err := c.Disk().Load(f.path("n1"))
			same(t, "it is refused", err != nil, true)
		}
		f.up("n1")
		same(t, "lost partitions", f.loss().Partitions, 1021)
		f.beforeOpen = restore
		f.up("n2")
		same(t, "with the other disk", f.loss(), Loss{})
		f.expect("counts", orgs, 400)
	})
}
