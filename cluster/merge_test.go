package cluster

import (
	"os"
	"testing"
	"time"

	"weir/leaky"
	"weir/tests/kit/effort"
)

func TestSettlementsSurviveRollingRestart(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		orgs := f.orgs(leaky.Period, 1000)
		for i, name := range f.names() {
			f.ask(name, leaky.Take, orgs, 500)
			f.down(name)
			f.ask(f.names()[0], leaky.Refund, orgs, 499)
			f.up(name)
			f.expect("after the restart of "+name, orgs, int64(i+1))
		}
		for name, n := range f.nodes {
			same(t, "words that "+name+" keeps apart", n.Replication().Inherited, 0)
		}
	})
}

func TestRefundsAndResetsOfEveryKindLast(t *testing.T) {
	for name, around := range map[string]func(f *fleet, correct func()){
		"while a node is stopped": func(f *fleet, correct func()) {
			f.down("n3")
			correct()
			f.up("n3")
		},
		"before a kill": func(f *fleet, correct func()) {
			f.save("n3")
			correct()
			f.kill("n3")
			f.up("n3")
		},
		"after a kill that the replicas know less of than the disk": func(f *fleet, correct func()) {
			f.ask("n3", leaky.Take, f.orgs(leaky.Bucket, 100), 1)
			f.save("n3")
			f.crash(f.nodes["n3"])
			delete(f.nodes, "n3")
			f.rest()
			correct()
			f.up("n3")
		},
		"between shrinking and growing": func(f *fleet, correct func()) {
			f.up("n4", "n5", "n6")
			f.down("n4", "n5", "n6")
			correct()
			f.up("n4", "n5", "n6")
		},
		"before an old snapshot returns": func(f *fleet, correct func()) {
			f.save("n3")
			old, _ := os.ReadFile(f.path("n3"))
			correct()
			f.saveChanges()
			f.down("n3")
			same(f.t, "putting it back", os.WriteFile(f.path("n3"), old, 0o600), nil)
			f.up("n3")
		},
		"while another node is cut off": func(f *fleet, correct func()) { f.split("n3", correct) },
	} {
		t.Run(name, func(t *testing.T) {
			if name != "before a kill" {
				effort.Repetition(t)
			}
			withFleet(t, 3, func(t *testing.T, f *fleet) {
				kinds := []leaky.Kind{leaky.Period, leaky.Meter, leaky.Quota, leaky.Lockout}
				for _, kind := range kinds {
					f.ask("n1", leaky.Take, f.orgs(kind, 100), 90)
				}
				f.saveChanges()
				around(f, func() {
					for _, kind := range kinds {
						f.ask("n1", leaky.Reset, f.orgs(kind, 100)[:150], 0)
						f.ask("n1", leaky.Refund, f.orgs(kind, 100)[150:], 40)
					}
				})
				for _, kind := range kinds {
					f.expect("reset "+kind.String(), f.orgs(kind, 100)[:150], 0)
					f.expect("refunded "+kind.String(), f.orgs(kind, 100)[150:], 50)
				}
			})
		})
	}
}

func TestCountsOfAnOutageAddUp(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		orgs := f.orgs(leaky.Period, 1000)
		f.ask("n1", leaky.Take, orgs, 600)
		f.saveChanges()
		f.save("n2")
		f.kill("n2", "n3")
		f.ask("n1", leaky.Take, orgs[:200], 300)
		f.ask("n1", leaky.Refund, orgs[200:250], 499)
		f.ask("n1", leaky.Reset, orgs[250:], 0)
		for _, name := range []string{"n2", "n3"} {
			f.up(name)
			f.expect("used, with "+name, orgs[:200], 900)
			f.expect("refunded, with "+name, orgs[200:250], 101)
			f.expect("reset, with "+name, orgs[250:], 0)
		}
	})
}

func TestCountsOfASplitAddUp(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		orgs := f.orgs(leaky.Period, 1000)
		f.ask("n1", leaky.Take, orgs, 400)
		f.split("n3", func() {
			f.ask("n1", leaky.Take, orgs, 200)
			f.ask("n3", leaky.Take, orgs, 200)
		})
		f.expect("after the first split", orgs, 800)
		f.split("n1", func() {
			f.ask("n1", leaky.Take, orgs, 150)
			f.ask("n2", leaky.Take, orgs, 150)
		})
		f.expect("with a debt", orgs, 1100)
	})
}

func TestFixedAndRollingCountsAddUp(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, f *fleet) {
		orgs := append(f.orgs(leaky.Fixed, 1000)[:100], f.orgs(leaky.Rolling, 1000)[:100]...)
		f.ask("n1", leaky.Take, orgs, 400)
		f.down("n3")
		f.ask("n1", leaky.Refund, orgs, 300)
		f.up("n3")
		f.expect("after a restart", orgs, 100)
		f.split("n3", func() {
			f.ask("n1", leaky.Take, orgs, 200)
			f.ask("n3", leaky.Take, orgs, 200)
		})
		f.expect("after a split", orgs, 500)
		f.saveChanges()
		f.kill("n2", "n3")
		f.ask("n1", leaky.Take, orgs, 300)
		f.up("n2", "n3")
		f.expect("after an outage", orgs, 800)
	})
}

// Its words take many batches, and its lineage several chunks.
func TestLargePartitionAddsUpAndIsFolded(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		var orgs []leaky.Check
		c := f.orgs(leaky.Period, 1000)[0]
		for org := range uint64(10_000) {
			c.Fingerprint = leaky.Derive(1, org)
			orgs = append(orgs, c)
		}
		f.ask("n1", leaky.Take, orgs, 400)
		f.rest()
		f.split("n2", func() {
			f.ask("n1", leaky.Take, orgs, 200)
			f.ask("n2", leaky.Take, orgs, 100)
			f.ask("n2", leaky.Refund, orgs, 350)
		})
		f.expect("after the split", orgs, 350)
		same(t, "words are kept apart", f.nodes["n1"].Replication().Inherited >= len(orgs), true)
		time.Sleep(45 * time.Second)
		same(t, "words kept apart later", f.nodes["n1"].Replication().Inherited+f.nodes["n2"].Replication().Inherited, 0)
		f.kill("n1")
		f.expect("after a kill", orgs, 350)
	})
}

func TestPartsStayWhileAMemberIsMissing(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, f *fleet) {
		orgs := f.orgs(leaky.Period, 1000)
		f.ask("n1", leaky.Take, orgs, 400)
		f.split("n2", func() {
			f.ask("n1", leaky.Take, orgs, 200)
			f.ask("n2", leaky.Take, orgs, 200)
			time.Sleep(45 * time.Second)
		})
		f.expect("after a long split", orgs, 800)
	})
}
